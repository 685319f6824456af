package reassignment_test

import (
	"slices"
	"testing"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

func TestRacks_OneThatWasRestartingGetsItsCopy(t *testing.T) {
	scenario(t, "abca", func(c *cluster) {
		c.stop(time.Second, 3)
		c.create(controller.NewTopic{Partitions: 6, ReplicationFactor: 3}, func() int64 { return mib })
		c.start(3, "c")
		c.settle()
		for _, p := range c.partitions() {
			if c.racks(p.Replicas) != 3 || p.Narrowed {
				failf("%s", p)
			}
		}
	})
}

func TestBalance_SpreadsTheLeadersOfEachTopic(t *testing.T) {
	scenario(t, "aaa", func(c *cluster) {
		for range 3 {
			c.place(12, mib, 1, 2, 3)
		}
		c.balance()
		for _, x := range c.image.Topics() {
			leads := map[kafka.BrokerID]int{}
			for _, p := range x.Partitions {
				leads[p.Replicas[0]]++
			}
			if leads[1] != 4 || leads[2] != 4 {
				failf("the leaders of %s: %v", x.Name, leads)
			}
		}
	})
}

// Soft-deleted topics are purged only if that frees enough space. Broker 3 has a 1,000 MiB disk with deleted topics
// of 1 and 40 MiB, and the dead broker's replica is 200 MiB.
func TestPurge_OnlyWhereThatMakesTheRoom(t *testing.T) {
	for name, x := range map[string]struct {
		used, wanted int64
		dead, waits  bool
		want         []int
	}{
		"the larger one is enough":   {used: 880, want: []int{1}},
		"both are needed":            {used: 891, want: []int{0, 1}},
		"both are too little":        {used: 930},
		"a topic that waits reopens": {used: 915, waits: true, want: []int{1}},
		"nothing waits":              {used: 915},
		"writes go on":               {used: 990, wanted: 40, want: []int{1}},
		"it would stay full":         {used: 990, wanted: 60},
		"the replica fits then":      {used: 730, dead: true, want: []int{1}},
		"the replica would not fit ": {used: 800, dead: true},
	} {
		scenario(t, "aaa", func(c *cluster) {
			for _, size := range []int64{mib, 40 * mib} {
				c.place(1, size, 3)
				c.do(controller.DeleteTopics{Topics: []controller.TopicRef{{ID: c.image.Served().Topics()[0].ID}}})
			}
			c.place(1, 200*mib, 1, 2)
			if x.waits {
				c.create(controller.NewTopic{Partitions: controller.Default, ReplicationFactor: controller.Default,
					Assignments: []controller.Assignment{{Brokers: []kafka.BrokerID{3}}},
					Configs:     []controller.Setting{{Key: config.GroupsKey, Value: new("billing")}}}, func() int64 { return 1 })
			}
			if x.dead {
				c.stop(time.Hour, 2)
			}
			c.disks[3].foreign = (x.used - 41) * mib
			in := c.input()
			in.Disks[3].Full, in.Disks[3].Wanted = x.wanted > 0, x.wanted*mib
			var got []int
			for _, gone := range reassignment.PurgeForSpace(in, reassignment.Make(in).SpaceNeeded, 0).Topics {
				got = append(got, slices.Index(c.image.DeletedTopics(), gone))
			}
			if !slices.Equal(got, x.want) {
				t.Errorf("%s: the topics %v go, want %v", name, got, x.want)
			}
		})
	}
}
