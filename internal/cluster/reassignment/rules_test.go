package reassignment_test

import (
	"math"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/protocol/kafka"
)

// This file checks the invariants from the package comment, without using the planner's own code.

func having(list ids, is func(kafka.BrokerID) bool) ids {
	return slices.DeleteFunc(slices.Clone(list), func(id kafka.BrokerID) bool { return !is(id) })
}

func outside(list, others ids) ids {
	return having(list, func(id kafka.BrokerID) bool { return !slices.Contains(others, id) })
}

// racks returns the number of racks that the brokers are known to be in, and at least 1.
func (c *cluster) racks(brokers ids) int {
	racks := map[string]bool{}
	for _, id := range brokers {
		racks[c.image.Broker(id).Rack] = true
	}
	delete(racks, "")
	return max(1, len(racks))
}

// pairsInOneRack counts the pairs of brokers that are known to share a rack.
func (c *cluster) pairsInOneRack(brokers ids) (pairs int) {
	for n, id := range brokers {
		rack := c.image.Broker(id).Rack
		pairs += len(having(brokers[:n], func(other kafka.BrokerID) bool { return rack != "" && c.image.Broker(other).Rack == rack }))
	}
	return pairs
}

// missed returns the brokers that are fenced and have replicas.
func (c *cluster) missed() (list ids) {
	for _, b := range c.image.Hosts() {
		if b.Fenced && c.image.LoadOf(b.ID).Replicas > 0 {
			list = append(list, b.ID)
		}
	}
	return list
}

func (c *cluster) isDead(id kafka.BrokerID) bool {
	overdue := c.settings.ReplaceAfter >= 0 && c.down[id] >= c.settings.ReplaceAfter
	return !c.isLive(id) && (c.image.DepartureOf(id).Stage == meta.Leaving || overdue && (len(c.missed()) <= 1 || !c.stays(id)))
}

func (c *cluster) mustGo(id kafka.BrokerID) bool { return !c.stays(id) || c.isDead(id) }

func (c *cluster) checkMove(m reassignment.Move) {
	p, was := m.Partition, m.Partition.Target()
	if p.Leader == kafka.NoBroker || p.IsReassigning() && p.Move == meta.NotPlanned && m.Topic.Deleted == nil {
		failf("it has no leader, or an operator moves it: %s", p)
	}
	if m.To == nil {
		c.seen["cancel"]++
		return
	}
	c.seen[m.Cause.String()]++
	goes, replaces := outside(was, m.To), slices.ContainsFunc(was, c.isDead)
	switch {
	case len(m.To) != len(was) || len(having(m.To, c.isLive)) < len(m.To) || len(having(outside(m.To, was), c.stays)) < len(goes):
		failf("the target %v is not as many live brokers, of which the new ones stay: %s", m.To, p)
	case c.racks(m.To) < c.racks(was) && !(replaces && m.Narrowed):
		failf("the target %v has fewer racks: %s", m.To, p)
	case replaces != (m.Cause == meta.ReassignReplace), m.Cause <= meta.ReassignDrain && len(having(goes, c.mustGo)) < max(1, len(goes)):
		failf("%s takes it from %v, and nobody has asked for that: %s", m.Cause, goes, p)
	case m.Cause == meta.ReassignSpread &&
		(!p.Narrowed || c.racks(m.To) <= c.racks(was) && c.pairsInOneRack(m.To) >= c.pairsInOneRack(was)):
		failf("the target %v restores no rack: %s", m.To, p)
	case m.Cause == meta.ReassignBalance:
		c.checkBalancing(m, goes)
	}
}

func (c *cluster) checkBalancing(m reassignment.Move, goes ids) {
	if !c.image.IsBalancing() || len(c.missed()) > 0 || m.Topic.Deleted != nil {
		failf("a balance moves %s, while %v are down", m.Topic.Name, c.missed())
	}
	for _, id := range goes {
		if c.arrived[reassignment.Replica{Of: m.ID(), Broker: id}] {
			failf("a balance moves the replica on %d twice: %s", id, m.Partition)
		}
	}
	for _, id := range outside(m.To, m.Partition.Replicas) {
		c.arrived[reassignment.Replica{Of: m.ID(), Broker: id}] = true
	}
}

// checkInSync checks that a reassignment step has not cost the partition an in-sync replica. `old` is the state
// before the step.
func (c *cluster) checkInSync(old meta.Partition) {
	p, _ := c.image.Partition(idOf(old))
	complete, left := slices.Concat(old.ISR, old.ELR), slices.Concat(p.ISR, p.ELR)
	if len(p.ISR) < len(outside(old.ISR, old.Adding)) && p.TargetReplicas == old.TargetReplicas ||
		len(left) < min(len(complete), p.MinISR, old.MinISR) {
		failf("a move has cost a copy: %s became %s", old, p)
	}
}

// checkBusy checks the limit on concurrent transfers for each broker that gets a new one. A transfer counts as its
// size, clamped to between 1 and 16 MiB.
func (c *cluster) checkBusy(moves []reassignment.Move) {
	busy, halted := map[kafka.BrokerID]int64{}, map[kafka.BrokerID]int64{}
	count := func(p meta.Partition, to ids) (brokers ids) {
		brokers = outside(to, outside(p.Replicas, p.Adding))
		if len(brokers) > 0 && !slices.Contains(brokers, p.Leader) {
			brokers = append(brokers, p.Leader)
		}
		for _, id := range brokers {
			bytes := min(max(c.knownSize(p), mib), 16*mib)
			busy[id] += bytes
			if c.isHalted(p) {
				halted[id] += bytes
			}
		}
		return brokers
	}
	for _, p := range c.partitions() {
		if p.Move != meta.NotPlanned && p.Leader != kafka.NoBroker && len(having(p.Target(), c.isLive)) == len(p.Target()) {
			count(p, p.Target())
		}
	}
	for _, m := range moves {
		for _, id := range count(m.Partition, m.To) {
			if halted[id] > 64*mib && c.isHalted(m.Partition) || busy[id] > 64*mib && !c.isHalted(m.Partition) {
				failf("broker %d has moves of %d MiB at once", id, busy[id]/mib)
			}
		}
	}
}

// knownSize returns the size of the partition's largest replica among the brokers that report their disks.
func (c *cluster) knownSize(p meta.Partition) (size int64) {
	for _, id := range p.Replicas {
		if c.isLive(id) && !c.disks[id].silent {
			size = max(size, c.held[reassignment.Replica{Of: idOf(p), Broker: id}])
		}
	}
	return size
}

// fill returns a broker's disk usage in percent after all incoming replicas have arrived, plus `more` bytes.
func (c *cluster) fill(id kafka.BrokerID, more int64) float64 {
	used := c.report(id).Used() + more
	for _, p := range c.partitions() {
		if p.HasReplica(id) {
			used += max(0, c.knownSize(p)-c.held[reassignment.Replica{Of: idOf(p), Broker: id}])
		}
	}
	return 100 * float64(used) / float64(c.disks[id].total)
}

// checkRoom checks that the reassignments just started will not overfill any destination broker's disk.
func (c *cluster) checkRoom(moves []reassignment.Move) {
	limits := map[kafka.BrokerID]float64{}
	for _, m := range moves {
		for _, id := range outside(m.To, m.Partition.Replicas) {
			limits[id] = max(limits[id], 80)
			if m.Cause == meta.ReassignReplace || len(m.Partition.ISR) < m.Partition.MinISR {
				limits[id] = 90
			}
		}
	}
	for id, limit := range limits {
		if c.fill(id, 0) > limit {
			failf("the disk of broker %d gets %.1f %% full", id, c.fill(id, 0))
		}
	}
}

// checkRest checks that nothing is left to plan, and that every stuck replica is listed with a correct reason.
func (c *cluster) checkRest() {
	plan := c.plan()
	waits := slices.ContainsFunc(plan.Running, func(m reassignment.Move) bool { return m.Cause != meta.NotPlanned })
	if !waits && (len(plan.Moves) > 0 || c.image.IsBalancing() && len(c.missed()) == 0) {
		failf("nothing happens, and the plan is %+v", plan.Status())
	}
	for _, p := range c.partitions() {
		at := slices.IndexFunc(plan.Stuck, func(s reassignment.Stuck) bool { return s.Topic.ID == p.TopicID && s.Partition == p.Index })
		if stuck := slices.ContainsFunc(p.Target(), c.mustGo); stuck != (at >= 0) || stuck && !c.isTrue(plan.Stuck[at], p) {
			failf("%s stays, and stuck are %+v", p, plan.Status().Stuck)
		}
	}
}

func (c *cluster) isTrue(s reassignment.Stuck, p meta.Partition) bool {
	var open ids
	for _, b := range c.image.Hosts() {
		if b.IsLive() && c.stays(b.ID) {
			open = append(open, b.ID)
		}
	}
	switch s.Why {
	case reassignment.NoBroker:
		return len(open) < len(p.Target())
	case reassignment.NoRack:
		return c.racks(open) < c.racks(p.Target())
	case reassignment.NoRoom:
		return slices.ContainsFunc(outside(open, p.Target()), func(id kafka.BrokerID) bool { return c.fill(id, c.sizes[idOf(p)]) > 79.9 })
	case reassignment.NoLeader:
		return p.Leader == kafka.NoBroker
	case reassignment.BrokerAway:
		return !c.isLive(s.Broker)
	case reassignment.OperatorMoves:
		return p.IsReassigning() && p.Move == meta.NotPlanned && s.Topic.Deleted == nil
	}
	return len(outside(p.Adding, slices.Concat(p.ISR, p.ELR))) < len(p.Adding)
}

// checkEven checks that each broker's bytes are within 10 % of its group's mean, and its leader count within 10 %
// (or one) of the cluster's mean.
func (c *cluster) checkEven(groups ...ids) {
	bytes, leads := map[kafka.BrokerID]int64{}, map[kafka.BrokerID]int{}
	for _, p := range c.partitions() {
		leads[p.Leader]++
		for _, id := range p.Replicas {
			bytes[id] += c.sizes[idOf(p)]
		}
	}
	for _, group := range groups {
		var sum int64
		for _, id := range group {
			sum += bytes[id]
		}
		for _, id := range group {
			if share := float64(bytes[id]) * float64(len(group)) / float64(sum); share < 0.9 || share > 1.1 {
				failf("broker %d has %.2f of its share of the bytes: %v", id, share, bytes)
			}
			if mean := float64(c.image.PartitionCount()) / float64(len(c.disks)); math.Abs(float64(leads[id])-mean) > max(1, mean/10) {
				failf("the leaders are not even: %v", leads)
			}
		}
	}
}

// isHalted reports whether a live topic's partition is below its min ISR, so that writes are blocked.
func (c *cluster) isHalted(p meta.Partition) bool {
	return len(p.ISR) < p.MinISR && c.image.TopicByID(p.TopicID).Deleted == nil
}
