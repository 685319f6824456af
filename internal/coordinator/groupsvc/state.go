package groupsvc

import (
	"holdfast/internal/coordinator/group"
	"holdfast/internal/protocol/kafka"
)

// State describes the health of one broker's group coordinator.
type State struct {
	// Unloaded lists the partitions of OffsetsTopic that this broker leads according to the metadata but cannot
	// serve, because they are loading or have failed to load.
	Unloaded []kafka.PartitionIndex
	// Held is the memory that all groups on this broker use. Most is the limit above which new groups are rejected.
	Held, Most group.Weight
}

// State returns the health of this group coordinator. `self` is this broker's id.
func (c *Coordinator) State(self kafka.BrokerID) State {
	return State{Unloaded: c.host.Unloaded(self), Held: c.Held(), Most: forNewGroups(c.o.Memory)}
}

// Held returns the memory that all groups on this broker use.
func (c *Coordinator) Held() group.Weight {
	return group.Weight{Members: c.members.Load(), Offsets: c.offsets.Load()}
}
