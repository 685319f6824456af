package controller

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// The topic setting leader.racks takes effect through the order of each partition's replicas. The first replica stays
// the preferred leader, so preferred leader elections need not know the setting and cannot work against it.

// isInRacks reports whether the broker is registered in one of the racks.
func (d *decision) isInRacks(id kafka.BrokerID, racks []string) bool {
	b := d.image.Broker(id)
	return b != nil && slices.Contains(racks, b.Rack)
}

// leaderRacksFirst returns the same election candidates, with those in the topic's leader.racks first.
func (x *transition) leaderRacksFirst(candidates []kafka.BrokerID) []kafka.BrokerID {
	racks := config.LeaderRacks(x.topic.Configs)
	if len(racks) == 0 {
		return candidates
	}
	inside := inOrder(candidates, func(id kafka.BrokerID) bool { return x.d.isInRacks(id, racks) })
	return append(inside, inOrder(candidates, func(id kafka.BrokerID) bool { return !slices.Contains(inside, id) })...)
}

// leaderRackChange applies a new value of leader.racks to the partitions of one topic.
type leaderRackChange struct {
	racks []string
	leads map[kafka.BrokerID]int // leads counts the topic's preferred leaderships on each broker.
}

// newLeaderRackChange returns nil if the topic's settings `after` name no racks, or the same as before.
func newLeaderRackChange(t *meta.Topic, after map[string]string) *leaderRackChange {
	racks := config.LeaderRacks(after)
	if len(racks) == 0 || slices.Equal(racks, config.LeaderRacks(t.Configs)) {
		return nil
	}
	c := &leaderRackChange{racks: racks, leads: map[kafka.BrokerID]int{}}
	for _, p := range t.Partitions {
		c.leads[p.Replicas[0]]++
	}
	return c
}

// apply makes a replica in the racks the preferred leader, and elects it if a periodic preferred election could. It
// skips a partition that is being reassigned, because the reassignment has its own replica order.
func (c *leaderRackChange) apply(x *transition) {
	old := x.old.Replicas
	inside := inOrder(old, func(id kafka.BrokerID) bool { return x.d.isInRacks(id, c.racks) })
	if len(inside) == 0 || inside[0] == old[0] || x.old.IsReassigning() {
		return
	}
	first := slices.MinFunc(inside, func(a, b kafka.BrokerID) int { return c.leads[a] - c.leads[b] })
	c.leads[first]++
	x.extend(append([]kafka.BrokerID{first}, without(old, first)...))
	// A group coordinator chooses the moment of its own leader change.
	if x.topic.Name != offsetsTopic && x.old.Leader != kafka.NoBroker && CanReturn(x.d.image, meta.Partition{PartitionRecord: &x.next}) &&
		!x.isCutOff(first) {
		x.lead(first)
	}
}

// leaderCandidates returns the brokers that suit a new partition's first replica equally well. It prefers live
// brokers in the racks, unless they are draining or demoted.
func (l *load) leaderCandidates(racks []string) []*brokerLoad {
	all := l.candidates(nil)
	if len(racks) == 0 {
		return all
	}
	inside := slices.DeleteFunc(slices.Clone(all), func(b *brokerLoad) bool { return !slices.Contains(racks, b.rack) })
	if len(inside) > 0 {
		return inside
	}
	return all
}
