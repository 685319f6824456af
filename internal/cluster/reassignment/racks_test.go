package reassignment_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/config"
)

// expectRacks runs reassignments to completion, and compares the sorted racks of each partition with `want`. A broker
// without a rack shows as "-".
func (c *cluster) expectRacks(want ...string) {
	c.settle()
	for _, p := range c.partitions() {
		var racks []string
		for _, id := range p.Replicas {
			racks = append(racks, (c.image.Broker(id).Rack + "-")[:1])
		}
		slices.Sort(racks)
		if got := strings.Join(racks, ""); !slices.Contains(want, got) {
			failf("%s is in the racks %s, want one of %v", p, got, want)
		}
	}
}

func (c *cluster) createSmall(partitions, replicas int) {
	c.create(controller.NewTopic{Partitions: partitions, ReplicationFactor: replicas}, func() int64 { return mib })
}

func TestRacks_ABrokerWithoutOneDamagesNoPartition(t *testing.T) {
	scenario(t, "abcabc", func(c *cluster) {
		c.createSmall(12, 3)
		c.add(1000*mib, "")
		c.createSmall(12, 3)
		c.balance()
		c.expectRacks("abc")
		c.mark(meta.Draining, 1)
		c.expectRacks("abc")
	})
}

func TestRacks_ReplicasOnABrokerWithoutOneAreSpreadWhenItHasOne(t *testing.T) {
	for _, balances := range []bool{false, true} {
		scenario(t, "abab", func(c *cluster) {
			if balances {
				c.createSmall(12, 3)
			}
			c.add(1000*mib, "")
			if !balances {
				c.createSmall(12, 3)
			}
			c.balance()
			c.expectRacks("-ab", "aab", "abb")
			var held []meta.Partition
			for _, p := range c.image.Hosted(5) {
				held = append(held, p)
			}
			c.stop(0, 5)
			c.start(5, "a")
			c.add(1000*mib, "c")
			c.settle()
			for _, was := range held {
				if p, _ := c.image.Partition(idOf(was)); c.racks(p.Replicas) < 3 {
					failf("%s was on the broker without a rack, and is not spread", p)
				}
			}
			if len(held) == 0 {
				failf("the broker without a rack got no replica, although it could do no harm")
			}
		})
	}
}

func TestRacks_ABalanceEvensOutMoreReplicasThanRacks(t *testing.T) {
	scenario(t, "aaabbcc", func(c *cluster) {
		c.place(3, mib, 1, 2, 3, 4, 6)
		c.balance()
		c.expectRacks("aabbc", "aabcc", "abbcc")
	})
	scenario(t, "aaabbb", func(c *cluster) {
		c.stop(0, 4, 5, 6)
		c.createSmall(6, 4)
		for _, id := range (ids{4, 5, 6}) {
			c.start(id, "b")
		}
		c.replicate()
		c.expectRacks("aabb")
	})
}

func TestRacks_ASpreadTakesPreferredLeadersAlong(t *testing.T) {
	scenario(t, "aaabc", func(c *cluster) {
		c.stop(0, 4, 5)
		c.createSmall(15, 3)
		c.start(4, "b")
		c.start(5, "c")
		c.expectRacks("abc")
		for id := range c.disks {
			if leads := c.image.LoadOf(id).Preferred; leads < 2 || leads > 4 {
				failf("broker %d is the preferred leader of %d of 15 partitions, want about 3", id, leads)
			}
		}
	})
}

func TestContinuous_SpreadsOverNewRacksButLeavesExcludedTopics(t *testing.T) {
	scenario(t, "aaa", func(c *cluster) {
		c.threeBusy()
		c.add(1000*mib, "b", "c", "b", "c")
		x := c.switchOn(ample)
		x.wantMoves(time.Hour, "in one rack")
		c.expectRacks("abc")

		excluded := c.load(alike(1, mib, 0, 1, 2, 3)...)
		c.set(excluded, config.BalanceExcludeKey, "true")
		x.run(time.Hour)
		if p := c.image.TopicByID(excluded.ID).Partitions[0]; c.racks(p.Replicas) > 1 || strings.Contains(x.last.Reason, "in one rack") {
			failf("the excluded partition is %s, and the last decision %+v", p, x.last)
		}
	})
}

func TestContinuous_RelievesAFullDiskBeforeItSpreads(t *testing.T) {
	scenario(t, "aaabc", func(c *cluster) {
		c.threeBusy()
		c.disks[1].foreign = 600 * mib
		x := c.switchOn(ample)
		x.wantMoves(2*time.Hour, "disk of broker 1")
		c.expectRacks("abc")
		if reassignment.HasWork(c.input()) {
			failf("the controller plans on and on")
		}
	})
}
