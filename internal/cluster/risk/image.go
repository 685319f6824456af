package risk

import (
	"iter"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// settingKeys are the settings of a topic that failures depend on.
var settingKeys = [...]string{"durability", "acks.policy", meta.MinISRKey}

// MembersOf is the cluster as a broker's metadata has it, without its topics, and without what other brokers find in themselves.
// addressOf is where the broker reaches another.
func MembersOf(image *meta.Image, voters []kafka.BrokerID, addressOf func(*meta.Broker) string) (c Cluster) {
	c.Broken = image.BrokenLinks()
	for _, b := range image.Brokers() {
		c.Members = append(c.Members, Member{ID: b.ID, Host: HostOf(addressOf(b)), Rack: b.Rack, OnlyController: !b.Role.HoldsPartitions(),
			Votes: slices.Contains(voters, b.ID), NeverVotes: !b.Role.MayVote(), Down: b.Fenced})
	}
	for _, id := range voters {
		if image.Broker(id) == nil { // it was removed, and keeps its vote
			c.Members = append(c.Members, Member{ID: id, OnlyController: true, Votes: true, Down: true})
		}
	}
	return c
}

// TopicsOf goes over topics of the metadata, which has no writers and groups. Each is valid until the next one.
func TopicsOf(topics []*meta.Topic, settings *config.Broker) iter.Seq[*Topic] {
	return func(yield func(*Topic) bool) {
		resolved := map[[len(settingKeys)]string]Topic{} // most topics agree in these few
		var partitions []Partition
		for _, t := range topics {
			var own [len(settingKeys)]string
			for i, key := range settingKeys {
				own[i] = t.Configs[key]
			}
			x, known := resolved[own]
			if !known {
				inForce, _ := settings.TopicInForce(t.Configs) // an invalid value is not in force, and cluster health names it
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
