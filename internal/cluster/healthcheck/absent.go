package healthcheck

import (
	"slices"

	"holdfast/internal/protocol/kafka"
)

// Absent lists brokers that currently cannot store records, even if the metadata shows them in an ISR. An ISR does
// not shrink without a controller, and it keeps a broker with a full disk as long as nothing is produced.
type Absent []kafka.BrokerID

// AbsentOf returns the brokers that cannot store records, because they are out or report that they cannot write.
func AbsentOf(brokers []Broker) (absent Absent) {
	for _, b := range brokers {
		if b.State().IsOut() || AvailabilityOf(b.Checks) == Unwritable {
			absent = append(absent, b.ID)
		}
	}
	return absent
}

// InSync returns the members of `isr` that would actually store a write now. The caller must not modify the result.
func InSync[ID ~int32](isr []ID, absent Absent) []ID {
	if len(absent) == 0 {
		return isr
	}
	return slices.DeleteFunc(slices.Clone(isr), func(id ID) bool { return slices.Contains(absent, kafka.BrokerID(id)) })
}

// isAbsent reports whether the replica is known to be unable to store records now.
func (r Replica) isAbsent() bool { return r.BrokerState.IsOut() || r.Fault != "" || r.DiskFull }

// leaderState returns the state of the leader's replica, which is zero if p.States lacks it.
func (p *Partition) leaderState() Replica {
	if at := slices.IndexFunc(p.States, func(r Replica) bool { return r.Broker == p.Leader }); at >= 0 {
		return p.States[at]
	}
	return Replica{}
}

// Present returns the ISR without the replicas that, according to p.States, cannot store records now.
func (p *Partition) Present() []kafka.BrokerID {
	var absent Absent
	for _, r := range p.States {
		if r.isAbsent() {
			absent = append(absent, r.Broker)
		}
	}
	return InSync(p.ISR, absent)
}
