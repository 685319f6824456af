package risk

import (
	"slices"

	"holdfast/internal/protocol/kafka"
)

// Replacement estimates how long it takes to copy the replicas of a dead broker to other brokers.
type Replacement struct {
	Broker kafka.BrokerID `json:"broker"`
	Bytes  int64          `json:"bytes"`
	Rate   int64          `json:"bytes_per_second"` // Rate is move.bytes.per.second, which limits each receiving broker.
	// Seconds assumes that all brokers that may receive a replica share the work evenly, so it is a lower bound.
	Seconds int64 `json:"seconds"`
	// NeedsNewBroker is true if some partition already has a replica on every running broker.
	NeedsNewBroker bool `json:"needs_new_broker"`
}

// SlowestReplacement returns the estimate for the broker whose replacement would take longest, or nil if no replicated
// partition has records.
func SlowestReplacement(c Cluster, sizes map[kafka.TopicPartition]int64, rate int64) *Replacement {
	held := map[kafka.BrokerID][]sizedPartition{}
	for i := range c.Topics {
		for _, p := range c.Topics[i].Partitions {
			size := sizes[kafka.TopicPartition{Topic: c.Topics[i].Name, Partition: p.Index}]
			if size <= 0 || len(p.Replicas) < 2 {
				continue
			}
			for _, id := range p.Replicas {
				held[id] = append(held[id], sizedPartition{p.Replicas, size})
			}
		}
	}
	var slowest *Replacement
	for _, m := range c.Members {
		if r := replacementOf(m.ID, held[m.ID], c.Members, rate); r.Bytes > 0 && (slowest == nil || r.Seconds > slowest.Seconds) {
			slowest = &r
		}
	}
	return slowest
}

type sizedPartition struct {
	replicas []kafka.BrokerID
	size     int64
}

func replacementOf(dead kafka.BrokerID, held []sizedPartition, all []Member, rate int64) Replacement {
	r, incoming := Replacement{Broker: dead, Rate: rate}, map[kafka.BrokerID]int64{}
	for _, p := range held {
		to := receiversOf(p.replicas, dead, all)
		if len(to) == 0 {
			to, r.NeedsNewBroker = []kafka.BrokerID{kafka.NoBroker}, true
		}
		for _, id := range to {
			incoming[id] += p.size / int64(len(to))
		}
		r.Bytes += p.size
	}
	for _, bytes := range incoming {
		r.Seconds = max(r.Seconds, bytes/rate)
	}
	return r
}

// receiversOf returns the brokers that may take the dead broker's replica of a partition. If some are in a rack without
// another replica, it returns only those.
func receiversOf(replicas []kafka.BrokerID, dead kafka.BrokerID, all []Member) []kafka.BrokerID {
	var usedRacks []string
	for i := range all {
		if m := &all[i]; m.ID != dead && slices.Contains(replicas, m.ID) {
			usedRacks = append(usedRacks, m.Rack)
		}
	}
	var preferred, others []kafka.BrokerID
	for i := range all {
		switch m := &all[i]; {
		case m.Down || m.OnlyController || slices.Contains(replicas, m.ID):
		case slices.Contains(usedRacks, m.Rack):
			others = append(others, m.ID)
		default:
			preferred = append(preferred, m.ID)
		}
	}
	if len(preferred) > 0 {
		return preferred
	}
	return others
}
