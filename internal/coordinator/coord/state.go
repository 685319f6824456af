package coord

import (
	"holdfast/internal/coordinator/group"
	"holdfast/internal/protocol/kafka"
)

// State is how the groups of one broker are.
type State struct {
	// Unloaded are the partitions of OffsetsTopic that the metadata has this broker lead, and whose
	// groups get no answer: they are loading, or cannot be loaded.
	Unloaded []kafka.PartitionIndex
	// Held is the memory that all groups take, and Most its limit.
	Held, Most group.Weight
}

// State tells how the groups of this broker, self, are.
func (c *Coordinator) State(self kafka.BrokerID) State {
	return State{Unloaded: c.host.Unloaded(self), Held: group.Weight{Members: c.members.Load(), Offsets: c.offsets.Load()},
		Most: forNewGroups(c.o.Memory)}
}
