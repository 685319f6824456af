package reassignment_test

import (
	"testing"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/protocol/kafka"
)

// Unrelated files fill most of each of the three disks, so every broker would need to move all its replicas away.
func TestRelieve_OneNewBrokerRescuesThreeFullOnes(t *testing.T) {
	for _, order := range []ids{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}} {
		c := newCluster(1)
		c.add(1000*mib, "", "", "")
		c.place(3, 10*mib, order...)
		for _, d := range c.disks {
			d.foreign, d.reserve = 965*mib, 10*mib
		}
		for _, p := range c.partitions() {
			c.do(controller.AlterISR{Broker: p.Leader, Epoch: c.image.Broker(p.Leader).Epoch, Changes: []controller.ISRChange{{
				TopicID: p.TopicID, Partition: p.Index, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch,
				ISR: []controller.Member{{ID: p.Leader, Epoch: c.image.Broker(p.Leader).Epoch}}}}})
		}
		c.add(ample, "")
		c.balance()
		for _, p := range c.partitions() {
			if p.IsReassigning() || len(p.ISR) < 3 || c.report(p.Leader).Full {
				t.Errorf("%v: %s", order, p)
			}
		}
	}
}

func TestStalls_AreListedAndGiveTheirPlace(t *testing.T) {
	grow := func(leader, follower int64) func(*cluster, *reassignment.Input) {
		return func(c *cluster, _ *reassignment.Input) {
			for _, p := range c.partitions() {
				c.held[reassignment.Replica{Of: idOf(p), Broker: 1}] += leader
				c.held[reassignment.Replica{Of: idOf(p), Broker: 4}] += follower
			}
		}
	}
	corrupt := func(c *cluster, in *reassignment.Input) {
		for _, p := range c.partitions() {
			in.Disks[1].Corrupt = append(in.Disks[1].Corrupt, idOf(p))
		}
	}
	for name, x := range map[string]struct {
		each   func(*cluster, *reassignment.Input)
		why    reassignment.Obstacle
		broker kafka.BrokerID
		begin  int
	}{
		"slow progress":   {grow(0, 1), 0, 0, 0},
		"a low rate":      {func(_ *cluster, in *reassignment.Input) { in.Settings.MoveRate = 1024 }, 0, 0, 0},
		"nothing comes":   {grow(1, 0), reassignment.NoProgress, 4, 2},
		"it loses":        {grow(2, 1), reassignment.TooSlow, 4, 0},
		"corruption":      {corrupt, reassignment.LeaderCorrupt, 1, 2},
		"no files":        {func(_ *cluster, in *reassignment.Input) { in.Disks[4].LacksFiles = true }, reassignment.LacksFiles, 4, 2},
		"a silent leader": {func(_ *cluster, in *reassignment.Input) { delete(in.Disks, 1) }, reassignment.BrokerAway, 1, 2},
	} {
		c := newCluster(1)
		c.add(ample, "", "", "", "")
		c.place(6, 16*mib, 1, 2, 3)
		c.mark(meta.Draining, 3)
		c.planOnce()
		plan := c.watchFor(6*time.Minute, x.each)
		var got reassignment.Stuck
		if len(plan.Stuck) > 0 {
			got = plan.Stuck[0]
		}
		if got.Why != x.why || got.Broker != x.broker || len(plan.Next()) != x.begin || plan.Status().IsStalled() != (x.why != 0) {
			t.Errorf("%s: %d moves begin, and stuck are %+v", name, len(plan.Next()), plan.Status().Stuck)
		}
	}
}

func (c *cluster) watchFor(d time.Duration, each func(*cluster, *reassignment.Input)) (plan *reassignment.Plan) {
	var watch reassignment.ProgressTracker
	for passed := time.Duration(0); passed < d; passed += 10 * time.Second {
		in := c.input()
		in.Stalls = watch.Stalls()
		each(c, &in)
		plan = reassignment.Make(in)
		watch = watch.After(plan, time.Unix(0, 0).Add(passed))
	}
	return plan
}

func TestStatus_EstimatesAndPromisesOnlyWhatApplies(t *testing.T) {
	c := newCluster(1)
	c.add(ample, "", "", "", "")
	c.place(2, 16*mib, 1, 2, 3)
	c.mark(meta.Draining, 3)
	if s := c.plan().Status(); !s.HasEstimate() {
		t.Errorf("a drain has no estimate: %+v", s)
	}
	c.do(controller.AlterReassignments{Reassignments: []controller.Reassignment{{Topic: c.someTopic().Name, Replicas: ids{1, 2, 4}}}})
	if s := c.plan().Status(); s.HasEstimate() {
		t.Errorf("an operator's move is estimated at a rate that does not limit it: %+v", s)
	}
	c.stop(time.Minute, 1, 2)
	if got := c.plan().Status().NotReplaced; len(got) != 2 {
		t.Errorf("the brokers that are not replaced are %v, want 1 and 2", got)
	}
}
