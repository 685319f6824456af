package sim

import (
	"fmt"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// inRacks is the feature that puts the brokers into two or three racks.
const inRacks = "racks"

func shapeRacks(w *World, p *plan) {
	p.racks = 2 + w.r.IntN(2)
	p.nodes = max(p.nodes, 4) // so that a placement has a choice
}

func (p *plan) rackOf(id kafka.BrokerID) string {
	if p.racks == 0 {
		return ""
	}
	return fmt.Sprint("rack-", int(id)%p.racks)
}

func (p *plan) racksOf(brokers []kafka.BrokerID) int {
	racks := map[string]bool{}
	for _, id := range brokers {
		racks[p.rackOf(id)] = true
	}
	return len(racks)
}

// placed: a new partition has as many racks as the brokers that can take it allow.
func (c *checker) placed(image *meta.Image, p meta.Partition) {
	plan := &c.w.plan
	if plan.racks == 0 {
		return
	}
	var able []kafka.BrokerID
	for _, b := range image.Brokers() {
		if b.IsLive() && image.DepartureOf(b.ID).Stage == meta.Staying && !image.IsDemoted(b.ID) && !c.w.node(b.ID).full {
			able = append(able, b.ID)
		}
	}
	if plan.racksOf(p.Replicas) < min(len(p.Replicas), plan.racksOf(able)) {
		c.w.find("RACKS: the brokers %v are in %d racks, and a new partition is in fewer: %s", able, plan.racksOf(able), p)
	}
	c.w.count(inRacks)
}

// planned: a move of the planner that gives a rack up leaves the mark by which it is taken again.
func (c *checker) planned(old, p meta.Partition) {
	if plan := &c.w.plan; plan.racksOf(p.Target()) < plan.racksOf(old.Replicas) && !p.Narrowed {
		c.w.find("RACKS: the planner moves a partition into fewer racks, and does not note that: %s", p)
	}
}
