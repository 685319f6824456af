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

// story begins with brokers from 1 on in these racks, with disks of 1000 MiB.
func story(t *testing.T, racks string, tell func(c *cluster)) {
	t.Helper()
	c := newCluster(1)
	if found := catch(func() { c.add(1000*mib, strings.Split(racks, "")...); tell(c) }); found != "" {
		t.Errorf("%s\n%s", found, c.image)
	}
}

// expect settles, and wants these replicas, in any order, in the order in which the partitions were made.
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
	story(t, "aaaaaa", func(c *cluster) {
		c.place(1, mib, 1, 2, 3)
		c.stop(29*time.Minute, 3)
		c.mark(meta.Draining, 2)
		c.expect("[1 2 3]")
		c.mark(meta.Staying, 2)
		c.stop(30*time.Minute, 3)
		c.expect("[1 2 4]")
		c.stop(time.Hour, 4) // 3 is empty, and does not count as down
		c.expect("[1 2 5]")
		c.start(3, "a")
		c.stop(time.Hour, 2, 5) // a rack may be cut off
		c.expect("[1 2 5]")
		c.mark(meta.Leaving, 2)
		c.expect("[1 2 5]") // a move to 1, 3, 5 would never end
		c.mark(meta.Leaving, 5)
		c.expect("[1 3 6]")
	})
}

func TestDead_IsReplacedBeforeADrainThatHasNoPlace(t *testing.T) {
	story(t, "aaaaa", func(c *cluster) {
		c.place(1, 100*mib, 1, 2, 3)
		c.disks[5].foreign = 750 * mib
		c.disks[4].foreign = 850 * mib
		c.mark(meta.Draining, 2)
		c.stop(time.Hour, 3)
		c.expect("[1 2 5]") // a replacement may fill a disk to 90 %, a drain to 80 %
		c.expectRefusal("no broker has room", 2)
	})
}

func TestRacks_OnlyAReplacementNarrowsAndIsMadeGood(t *testing.T) {
	story(t, "abca", func(c *cluster) {
		c.place(1, mib, 1, 2, 3)
		c.place(1, mib, 1, 2, 4) // an operator's choice
		c.mark(meta.Draining, 3)
		c.expectRefusal("fewer racks", 3)
		c.mark(meta.Staying, 3)
		c.stop(time.Hour, 3)
		if c.expect("[1 2 4] [1 2 4]"); reassignment.HasWork(c.input()) {
			failf("the controller plans on and on")
		}
		c.add(1000*mib, "c")
		c.look()
		c.disks[5].foreign = 950 * mib // cancelled, and not forgotten
		c.expect("[1 2 4] [1 2 4]")
		c.disks[5].foreign = 0
		c.expect("[1 2 5] [1 2 4]")
		if slices.ContainsFunc(c.partitions(), func(p meta.Partition) bool { return p.Narrowed }) {
			failf("the mark stays")
		}
	})
}

// TestRoom_WhatLeavesIsNoRoomYet: two brokers that swap would both fill up.
func TestRoom_WhatLeavesIsNoRoomYet(t *testing.T) {
	story(t, "aaa", func(c *cluster) {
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

// TestRoom_AFullBrokerIsRelievedAndNotEmptied: what is about to leave it counts.
func TestRoom_AFullBrokerIsRelievedAndNotEmptied(t *testing.T) {
	story(t, "aa", func(c *cluster) {
		c.place(10, 10*mib, 1)
		c.place(10, 10*mib, 2)
		c.disks[1].foreign = 775 * mib
		if c.balance(); c.image.LoadOf(1).Replicas != 7 {
			failf("the full broker has %d replicas", c.image.LoadOf(1).Replicas)
		}
	})
}

func TestRoom_NothingGoesToABrokerThatDoesNotAnswer(t *testing.T) {
	story(t, "aa", func(c *cluster) {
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
	story(t, "aaaa", func(c *cluster) {
		c.place(2, mib, 1, 2, 3)
		c.mark(meta.Draining, 3)
		c.look()
		c.mark(meta.Staying, 3)
		c.expect("[1 2 3] [1 2 3]")
		c.do(controller.SetBalancing{On: true})
		c.look()
		c.do(controller.SetBalancing{})
		if c.expect("[1 2 3] [1 2 3]"); c.seen["cancel"] != 3 {
			failf("%v", c.seen)
		}
	})
}

func TestOrder_TheMostUrgentFirst(t *testing.T) {
	story(t, "aaaaaa", func(c *cluster) {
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

// TestPurge_TheOldestThatHelps: at 82 %, deleted topics would block a repair and not be purged.
func TestPurge_TheOldestThatHelps(t *testing.T) {
	story(t, "aaa", func(c *cluster) {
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
		expect(c.image.Offset() + 1) // the report is older than the last purge
		if got := reassignment.Expired(c.image, deleted[1].Deleted.Until).Topics; len(got) != 2 || slices.Contains(got, deleted[2]) {
			failf("%d topics have expired", len(got))
		}
	})
}

func TestNext_HaltedWritesDoNotWaitForADrain(t *testing.T) {
	story(t, "aaaaa", func(c *cluster) {
		c.place(8, mib, 1, 2)
		c.place(1, mib, 1, 5)
		c.stop(time.Minute, 5)
		c.mark(meta.Draining, 2)
		c.look() // four copies from broker 1, which never end
		c.stop(time.Hour, 5)
		if next := c.plan().Next(); len(next) != 1 || next[0].Cause != meta.ReassignReplace {
			failf("want the replacement alone: %v", next)
		}
	})
}
