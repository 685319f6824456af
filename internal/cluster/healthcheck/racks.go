package healthcheck

import (
	"maps"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/protocol/kafka"
)

// WithRacks returns the ids, together with those of all brokers and controllers in the racks, sorted.
func (c *Cluster) WithRacks(ids []kafka.BrokerID, racks []string) []kafka.BrokerID {
	var inside []kafka.BrokerID
	for _, b := range c.Brokers {
		if slices.Contains(racks, b.Rack) {
			inside = append(inside, b.ID)
		}
	}
	return union(ids, inside)
}

// racks adds a problem for each rack that probably explains the outages of several brokers: all of its brokers are
// unavailable, or all unavailable brokers are in it. A rack that holds the whole cluster explains nothing.
func (h *Health) racks(brokers []Broker) {
	size, down := map[string]int{}, map[string][]kafka.BrokerID{}
	for _, b := range brokers {
		if b.OnlyController {
			continue
		}
		size[b.Rack]++
		if b.State().IsOut() {
			down[b.Rack] = union(down[b.Rack], []kafka.BrokerID{b.ID})
		}
	}
	const advice = "Check the rack's power and network"
	for _, rack := range slices.Sorted(maps.Keys(down)) {
		switch ids := down[rack]; {
		case rack == "" || len(size) < 2 || len(ids) < 2:
		case len(ids) == size[rack]:
			h.add(finding.RackDown, "rack %s is down: none of its brokers (%s) is available. %s", rack, joined(ids, ", "), advice)
		case len(down) == 1:
			h.add(finding.RackDown, "the brokers that are down are all in rack %s: %d of its %d (%s). %s",
				rack, len(ids), size[rack], joined(ids, ", "), advice)
		}
	}
}
