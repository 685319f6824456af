package config

// DeadLetterFault is a reason why a topic cannot serve as a dead letter queue.
type DeadLetterFault struct {
	Why     string
	Setting string // Setting is the topic setting, as KEY=VALUE, that fixes the problem.
}

// DeadLetterFaultKeys returns the keys of the topic settings that DeadLetterFaults checks.
func DeadLetterFaultKeys() []string { return []string{DeadLettersKey, "cleanup.policy", "durability"} }

// DeadLetterFaults returns the reasons why the topic cannot serve as a dead letter queue, or nil if the topic can.
// The result may change at any time, because the settings may come from cluster defaults.
func (t Topic) DeadLetterFaults() (faults []DeadLetterFault) {
	if !t.DeadLetters {
		faults = append(faults, DeadLetterFault{"it does not take them", DeadLettersKey + "=true"})
	}
	if t.Compact {
		faults = append(faults, DeadLetterFault{"it is compacted, so one letter would remove another", "cleanup.policy=delete"})
	}
	if t.Durability == DurabilityPageCache {
		faults = append(faults, DeadLetterFault{"it could lose them in a power cut", "durability=fsync"})
	}
	return faults
}
