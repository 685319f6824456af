package verdict

import (
	"slices"

	"holdfast/internal/protocol/kafka"
)

// Absent are brokers that store nothing now, whatever the metadata says. An ISR does not shrink without a
// controller, and keeps a broker with a full disk for as long as nobody writes.
type Absent []kafka.BrokerID

// AbsentOf goes by what the brokers have said, or have not.
func AbsentOf(brokers []Broker) (absent Absent) {
	for _, b := range brokers {
		if b.isAway() || FitnessOf(b.Checks) == Unwritable {
			absent = append(absent, b.ID)
		}
	}
	return absent
}

// InSync are the members of an ISR that would store a write now. The result must not be changed.
func InSync[ID ~int32](isr []ID, absent Absent) []ID {
	if len(absent) == 0 {
		return isr
	}
	return slices.DeleteFunc(slices.Clone(isr), func(id ID) bool { return slices.Contains(absent, kafka.BrokerID(id)) })
}

// isAbsent reports whether the replica is known to store nothing now.
func (r Replica) isAbsent() bool { return r.Down || r.Silent == Paused || r.Fault != "" }

// Present is the ISR without the replicas that store nothing by their States.
func (p *Partition) Present() []kafka.BrokerID {
	var absent Absent
	for _, r := range p.States {
		if r.isAbsent() {
			absent = append(absent, r.Broker)
		}
	}
	return InSync(p.ISR, absent)
}
