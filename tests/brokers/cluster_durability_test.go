package brokers_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/serving/admin"
)

// setDurability changes the default durability of the given brokers, or of the cluster if none is given, and waits
// for the change to spread.
func (f *flock) setDurability(c *kgo.Client, mode config.Durability, brokers ...int32) {
	f.t.Helper()
	change := []kadm.AlterConfig{{Name: config.DurabilityKey, Value: new(mode.String())}}
	answers, err := kadm.NewClient(c).AlterBrokerConfigs(f.t.Context(), change, brokers...)
	if err != nil || answers[0].Err != nil {
		f.t.Fatal(err, answers)
	}
	<-time.After(time.Second)
}

// Until an upgrade is finalized each broker has its own default durability, so a leader may need an fsync from a
// follower in page-cache mode. With min ISR 3, no write is acknowledged without that follower.
func TestDurability_ALeaderGetsItsSyncsFromAFollowerInPageCacheMode(t *testing.T) {
	const cached, synced = config.DurabilityPageCache, config.DurabilityFsync
	for name, differ := range map[string]func(f *flock, c *kgo.Client, leader, follower *box){
		"the follower's own value": func(f *flock, c *kgo.Client, _, follower *box) {
			f.setDurability(c, cached, int32(follower.id))
		},
		"the follower's file": func(f *flock, c *kgo.Client, _, follower *box) {
			f.restartWith(c, []*box{follower}, config.DurabilityKey, cached.String())
		},
		"the leader's own value, after writes that nobody synced": func(f *flock, c *kgo.Client, leader, _ *box) {
			f.setDurability(c, cached)
			f.produce(c, "other", 0, 0, 3)
			f.setDurability(c, synced, int32(leader.id))
		},
		"the follower has led, and synced nothing": func(f *flock, c *kgo.Client, leader, follower *box) {
			f.setDurability(c, cached, int32(leader.id))
			f.produce(c, "other", 0, 0, 3)
			f.lead(c, "other", follower, leader)
			f.lead(c, "t", follower, leader)
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				f := newFlock(t, 3002, 3, config.MinISRKey, "3")
				f.doors = true
				for _, b := range f.boxes {
					b.level = meta.LevelCompaction
				}
				f.startAll()
				defer f.stopAll()
				c := f.client()
				defer c.Close()
				defer time.AfterFunc(time.Minute, c.Close).Stop() // a stuck write would otherwise wait forever
				leader, follower := f.boxes[0], f.boxes[1]
				for _, topic := range []string{"t", "other"} {
					f.createTopic(c, topic, 1, 3)
					f.lead(c, topic, leader, follower)
				}
				differ(f, c, leader, follower)
				<-time.After(15 * time.Second) // longer than the maximum follower lag
				if slowest := max(f.produce(c, "other", 0, 3, 4), f.produce(c, "t", 0, 0, 10)); slowest > time.Second {
					t.Errorf("a write has waited for %s", slowest)
				}
				for _, b := range f.boxes {
					var has admin.PartitionStatuses
					_, body := f.get(b, "/v1/partitions?topic=t")
					if err := json.Unmarshal([]byte(body), &has); err != nil || has.Partitions[0].Durable != 10 {
						t.Errorf("10 records are acknowledged, and broker %d has: %s", b.id, body)
					}
				}
			})
		})
	}
}

// lead reassigns partition 0 of a topic to `leader`, `follower` and broker 3, and elects `leader`.
func (f *flock) lead(c *kgo.Client, topic string, leader, follower *box) {
	f.t.Helper()
	var order kadm.AlterPartitionAssignmentsReq
	order.Assign(topic, 0, []int32{int32(leader.id), int32(follower.id), 3})
	f.awaitISR(c, topic, 0, 3)
	if _, err := kadm.NewClient(c).AlterPartitionAssignments(f.t.Context(), order); err != nil {
		f.t.Fatal(err)
	}
	if _, err := kadm.NewClient(c).ElectLeaders(f.t.Context(), kadm.ElectPreferredReplica, nil); err != nil {
		f.t.Fatal(err)
	}
	<-time.After(time.Second)
	if got := f.leader(c, topic, 0); got != leader {
		f.t.Fatalf("broker %d leads %s, want %d", got.id, topic, leader.id)
	}
}
