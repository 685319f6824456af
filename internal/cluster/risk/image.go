package risk

import (
	"iter"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// settingKeys lists the topic settings that affect which failures lose records or stop writes.
var settingKeys = [...]string{"durability", "acks.policy", meta.MinISRKey}

// MembersOf builds a Cluster from a broker's metadata image. The result has no topics, and none of the problems
// that other brokers detect in themselves. `addressOf` returns the address at which this broker reaches another.
func MembersOf(image *meta.Image, voters []kafka.BrokerID, addressOf func(*meta.Broker) string) (c Cluster) {
	c.Broken = image.BrokenPeerLinks()
	for _, b := range image.Brokers() {
		c.Members = append(c.Members, Member{ID: b.ID, Host: HostOf(addressOf(b)), Rack: b.Rack, OnlyController: !b.Role.HoldsPartitions(),
			Votes: slices.Contains(voters, b.ID), NeverVotes: !b.Role.MayVote(), Down: b.Fenced})
	}
	for _, id := range voters {
		if image.Broker(id) == nil { // This voter was unregistered as a member, but is still in the voter set.
			c.Members = append(c.Members, Member{ID: id, OnlyController: true, Votes: true, Down: true})
		}
	}
	return c
}

// TopicsOf iterates over metadata topics as input for an assessment, without producers and groups, which the
// metadata does not record. Each yielded Topic is valid only until the next iteration.
func TopicsOf(topics []*meta.Topic, settings *config.Broker) iter.Seq[*Topic] {
	return func(yield func(*Topic) bool) {
		// Cache the resolved settings, because most topics have the same values.
		resolved := map[[len(settingKeys)]string]Topic{}
		var partitions []Partition
		for _, t := range topics {
			var own [len(settingKeys)]string
			for i, key := range settingKeys {
				own[i] = t.Configs[key]
			}
			x, known := resolved[own]
			if !known {
				// An invalid value does not take effect, and `cluster health` reports it.
				inForce, _ := settings.TopicInForce(t.Configs)
				x = Topic{Durability: inForce.Durability.String(), AcksPolicy: inForce.AcksPolicy.String(), MinISRSet: inForce.MinISR > 0}
				resolved[own] = x
			}
			partitions = slices.Grow(partitions[:0], len(t.Partitions))
			for _, p := range t.Partitions {
				partitions = append(partitions, Partition{Index: p.Index, Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR, ELR: p.ELR,
					MinISR: p.MinISR})
			}
			x.Name, x.Partitions = t.Name, partitions
			if !yield(&x) {
				return
			}
		}
	}
}
