package reassignment_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/protocol/kafka"
)

// scenario runs a test on a cluster with one broker per letter of `racks`, numbered from 1, each with a 1000 MiB
// disk.
func scenario(t *testing.T, racks string, tell func(c *cluster)) {
	t.Helper()
	c := newCluster(1)
	if found := catch(func() { c.add(1000*mib, strings.Split(racks, "")...); tell(c) }); found != "" {
		t.Errorf("%s\n%s", found, c.image)
	}
}

// expect runs reassignments to completion and compares the sorted replicas of all partitions, in creation order,
// with `want`.
func (c *cluster) expect(want string) {
	c.settle()
	topics := c.image.Topics()
	slices.SortStableFunc(topics, func(a, b *meta.Topic) int { return len(a.PlainName()) - len(b.PlainName()) })
	var got []string
	for _, t := range topics {
		for _, p := range t.Partitions {
			got = append(got, fmt.Sprint(slices.Sorted(slices.Values(p.Replicas))))
		}
	}
	if strings.Join(got, " ") != want {
		failf("the replicas are %v, want %s", got, want)
	}
}

func (c *cluster) expectRefusal(words string, brokers ...kafka.BrokerID) {
	if got := c.plan().Refusal(brokers); !strings.Contains(got, words) || (got == "") != (words == "") {
		failf("the refusal is %q, want %q", got, words)
	}
}

func TestDead_OnlyAloneAndAfterItsTime(t *testing.T) {
	scenario(t, "aaaaaa", func(c *cluster) {
		c.place(1, mib, 1, 2, 3)
		c.stop(29*time.Minute, 3)
		c.mark(meta.Draining, 2)
		c.expect("[1 2 3]")
		c.mark(meta.Staying, 2)
		c.stop(30*time.Minute, 3)
		c.expect("[1 2 4]")
		c.stop(time.Hour, 4) // broker 3 has no replicas, so it does not count as down
		c.expect("[1 2 5]")
		c.start(3, "a")
		c.stop(time.Hour, 2, 5) // two brokers down may be a network partition, so neither is replaced
		c.expect("[1 2 5]")
		c.mark(meta.Leaving, 2)
		c.expect("[1 2 5]") // a reassignment to 1, 3, 5 would never finish
		c.mark(meta.Leaving, 5)
		c.expect("[1 3 6]")
	})
}

func TestDead_IsReplacedBeforeADrainThatHasNoPlace(t *testing.T) {
	scenario(t, "aaaaa", func(c *cluster) {
		c.place(1, 100*mib, 1, 2, 3)
		c.disks[5].foreign = 750 * mib
		c.disks[4].foreign = 850 * mib
		c.mark(meta.Draining, 2)
		c.stop(time.Hour, 3)
		c.expect("[1 2 5]") // a replacement may fill a disk to 90 %, a drain only to 80 %
		c.expectRefusal("no broker has room", 2)
	})
}

func TestRacks_OnlyAReplacementNarrowsAndIsMadeGood(t *testing.T) {
	scenario(t, "abca", func(c *cluster) {
		c.place(1, mib, 1, 2, 3)
		c.place(1, mib, 1, 2, 4) // placed in only two racks by an operator
		c.mark(meta.Draining, 3)
		c.expectRefusal("fewer racks", 3)
		c.mark(meta.Staying, 3)
		c.stop(time.Hour, 3)
		if c.expect("[1 2 4] [1 2 4]"); reassignment.HasWork(c.input()) {
			failf("the controller plans on and on")
		}
		c.add(1000*mib, "c")
		c.planOnce()
		c.disks[5].foreign = 950 * mib // the reassignment is canceled for lack of space, but retried later
		c.expect("[1 2 4] [1 2 4]")
		c.disks[5].foreign = 0
		c.expect("[1 2 5] [1 2 4]")
		if slices.ContainsFunc(c.partitions(), func(p meta.Partition) bool { return p.Narrowed }) {
			failf("the mark stays")
		}
	})
}

// Space used by a departing replica is not free yet. Otherwise two brokers that swap replicas could both fill up.
func TestRoom_WhatLeavesIsNoRoomYet(t *testing.T) {
	scenario(t, "aaa", func(c *cluster) {
		c.place(1, 500*mib, 1)
		c.place(1, 500*mib, 2)
		c.do(controller.AlterReassignments{Reassignments: []controller.Reassignment{{Topic: c.image.Topics()[1].Name, Replicas: ids{3}}}})
		c.mark(meta.Draining, 1)
		if plan := c.plan(); len(plan.Moves) > 0 {
			failf("planned: %+v", plan.Status().Planned)
		}
		c.expect("[2] [3]")
	})
}

// Replicas already planned to leave a full broker count as gone, so the planner moves only as many as needed.
func TestRoom_AFullBrokerIsRelievedAndNotEmptied(t *testing.T) {
	scenario(t, "aa", func(c *cluster) {
		c.place(10, 10*mib, 1)
		c.place(10, 10*mib, 2)
		c.disks[1].foreign = 775 * mib
		if c.balance(); c.image.LoadOf(1).Replicas != 7 {
			failf("the full broker has %d replicas", c.image.LoadOf(1).Replicas)
		}
	})
}

func TestRoom_NothingGoesToABrokerThatDoesNotAnswer(t *testing.T) {
	scenario(t, "aa", func(c *cluster) {
		c.place(1, mib, 1)
		c.mark(meta.Draining, 1)
		for _, silent := range []ids{{1}, {2}, {2, 1}} {
			in := c.input()
			for _, id := range silent {
				delete(in.Disks, id)
			}
			if plan := reassignment.Make(in); len(plan.Moves) > 0 || plan.Stuck[0].Broker != silent[0] || plan.Refusal(ids{1}) != "" {
				failf("without a word of %v: %+v", silent, plan.Status())
			}
		}
	})
}

func TestCancel_TakesTheMovesBack(t *testing.T) {
	scenario(t, "aaaa", func(c *cluster) {
		c.place(2, mib, 1, 2, 3)
		c.mark(meta.Draining, 3)
		c.planOnce()
		c.mark(meta.Staying, 3)
		c.expect("[1 2 3] [1 2 3]")
		c.do(controller.SetBalancing{On: true})
		c.planOnce()
		c.do(controller.SetBalancing{})
		if c.expect("[1 2 3] [1 2 3]"); c.seen["cancel"] != 3 {
			failf("%v", c.seen)
		}
	})
}

func TestOrder_TheMostUrgentFirst(t *testing.T) {
	scenario(t, "aaaaaa", func(c *cluster) {
		c.place(1, mib, 1, 2, 5)
		c.place(1, mib, 1, 2, 3)
		c.do(controller.DeleteTopics{Topics: []controller.TopicRef{{ID: c.image.Topics()[1].ID}}})
		c.place(1, mib, 1, 2, 3)
		c.place(1, mib, 1, 3)
		c.stop(time.Hour, 3)
		c.mark(meta.Draining, 5)
		var got []string
		for _, m := range c.plan().Moves {
			got = append(got, fmt.Sprintf("%s %d %t", m.Cause, len(m.To), m.Topic.Deleted != nil))
		}
		if want := "replace 2 false, replace 3 false, replace 3 true, drain 3 false"; strings.Join(got, ", ") != want {
			failf("%q, want %s", got, want)
		}
	})
}

// The oldest soft-deleted topics that free space on the needed broker are purged. Otherwise a disk at 82 % would
// block a replacement, yet not be full enough to trigger a purge.
func TestPurge_TheOldestThatHelps(t *testing.T) {
	scenario(t, "aaa", func(c *cluster) {
		var deleted []*meta.Topic
		for _, id := range (ids{1, 3, 3, 3}) {
			c.place(1, 20*mib, id)
			c.do(controller.DeleteTopics{Topics: []controller.TopicRef{{ID: c.image.Served().Topics()[0].ID}}})
			deleted = c.image.DeletedTopics()
		}
		c.place(1, 100*mib, 1, 2)
		expect := func(since kafka.Offset, want ...*meta.Topic) {
			if got := reassignment.PurgeForSpace(c.input(), c.plan().SpaceNeeded, since); !slices.Equal(got.Topics, want) {
				failf("%d topics go, want %d: %s", len(got.Topics), len(want), got.Reason)
			}
		}
		c.disks[3].foreign = 760 * mib
		expect(0)
		c.stop(time.Hour, 2)
		expect(0, deleted[1])
		c.disks[3].foreign = 815 * mib
		expect(0, deleted[1], deleted[2])
		expect(c.image.Offset() + 1) // the disk report predates the last purge, so nothing is purged
		if got := reassignment.Expired(c.image, deleted[1].Deleted.Until).Topics; len(got) != 2 || slices.Contains(got, deleted[2]) {
			failf("%d topics have expired", len(got))
		}
	})
}

func TestNext_HaltedWritesDoNotWaitForADrain(t *testing.T) {
	scenario(t, "aaaaa", func(c *cluster) {
		c.place(8, mib, 1, 2)
		c.place(1, mib, 1, 5)
		c.stop(time.Minute, 5)
		c.mark(meta.Draining, 2)
		c.planOnce() // starts four transfers from broker 1 that never finish
		c.stop(time.Hour, 5)
		if next := c.plan().Next(); len(next) != 1 || next[0].Cause != meta.ReassignReplace {
			failf("want the replacement alone: %v", next)
		}
	})
}
