package config

// DeadLetterFault is a reason for which a topic takes no dead letters.
type DeadLetterFault struct {
	Why     string
	Setting string // KEY=VALUE of the topic, which cures it
}

// DeadLetterFaultKeys are the settings that DeadLetterFaults goes by.
func DeadLetterFaultKeys() []string { return []string{DeadLettersKey, "cleanup.policy", "durability"} }

// DeadLetterFaults is empty for a topic whose settings let it take dead letters. A default of the cluster may change that at
// any time.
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
