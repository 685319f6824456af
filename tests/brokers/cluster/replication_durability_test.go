package cluster_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/serving/report"
	"holdfast/tests/harness/brokertest"
)

// setDurability changes the default durability of the given brokers, or of the cluster if none is given, and waits
// for the change to spread.
func setDurability(f *brokertest.Cluster, c *kgo.Client, mode config.Durability, brokers ...int32) {
	f.T.Helper()
	change := []kadm.AlterConfig{{Name: config.DurabilityKey, Value: new(mode.String())}}
	answers, err := kadm.NewClient(c).AlterBrokerConfigs(f.T.Context(), change, brokers...)
	if err != nil || answers[0].Err != nil {
		f.T.Fatal(err, answers)
	}
	<-time.After(time.Second)
}

// The brokers' default durabilities differ, so a leader needs an fsync from a follower whose own default is
// page-cache. With min ISR 3, no write is acknowledged without that follower.
func TestDurability_ALeaderGetsItsSyncsFromAFollowerInPageCacheMode(t *testing.T) {
	const cached, synced = config.DurabilityPageCache, config.DurabilityFsync
	for name, differ := range map[string]func(f *brokertest.Cluster, c *kgo.Client, leader, follower *brokertest.Broker){
		"the follower's own value": func(f *brokertest.Cluster, c *kgo.Client, _, follower *brokertest.Broker) {
			setDurability(f, c, cached, int32(follower.ID))
		},
		"the follower's file": func(f *brokertest.Cluster, c *kgo.Client, _, follower *brokertest.Broker) {
			restartWith(f, c, []*brokertest.Broker{follower}, config.DurabilityKey, cached.String())
		},
		"the leader's own value, after writes that nobody synced": func(f *brokertest.Cluster, c *kgo.Client, leader,
			_ *brokertest.Broker) {
			setDurability(f, c, cached)
			f.Produce(c, "other", 0, 0, 3)
			setDurability(f, c, synced, int32(leader.ID))
		},
		"the follower has led, and synced nothing": func(f *brokertest.Cluster, c *kgo.Client, leader, follower *brokertest.Broker) {
			setDurability(f, c, cached, int32(leader.ID))
			f.Produce(c, "other", 0, 0, 3)
			lead(f, c, "other", follower, leader)
			lead(f, c, "t", follower, leader)
		},
	} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				f := brokertest.New(t, brokertest.Options{Brokers: 3, Seed: 3002, AdminListeners: true,
					Settings: []string{config.MinISRKey, "3"}})
				f.StartAll()
				c := f.Client()
				defer time.AfterFunc(time.Minute, c.Close).Stop() // a stuck write would otherwise wait forever
				leader, follower := f.Brokers[0], f.Brokers[1]
				for _, topic := range []string{"t", "other"} {
					f.CreateTopic(c, topic, 1, 3)
					lead(f, c, topic, leader, follower)
				}
				differ(f, c, leader, follower)
				<-time.After(15 * time.Second) // longer than the maximum follower lag
				if slowest := max(f.Produce(c, "other", 0, 3, 4), f.Produce(c, "t", 0, 0, 10)); slowest > time.Second {
					t.Errorf("a write has waited for %s", slowest)
				}
				for _, b := range f.Brokers {
					var has report.PartitionStatuses
					_, body := b.Get("/v1/partitions?topic=t")
					if err := json.Unmarshal([]byte(body), &has); err != nil || has.Partitions[0].Durable != 10 {
						t.Errorf("10 records are acknowledged, and broker %d has: %s", b.ID, body)
					}
				}
			})
		})
	}
}

// lead reassigns partition 0 of a topic to `leader`, `follower` and broker 3, and elects `leader`.
func lead(f *brokertest.Cluster, c *kgo.Client, topic string, leader, follower *brokertest.Broker) {
	f.T.Helper()
	var order kadm.AlterPartitionAssignmentsReq
	order.Assign(topic, 0, []int32{int32(leader.ID), int32(follower.ID), 3})
	f.AwaitISR(c, topic, 0, 3)
	if _, err := kadm.NewClient(c).AlterPartitionAssignments(f.T.Context(), order); err != nil {
		f.T.Fatal(err)
	}
	if _, err := kadm.NewClient(c).ElectLeaders(f.T.Context(), kadm.ElectPreferredReplica, nil); err != nil {
		f.T.Fatal(err)
	}
	<-time.After(time.Second)
	if got := f.Leader(c, topic, 0); got != leader {
		f.T.Fatalf("broker %d leads %s, want %d", got.ID, topic, leader.ID)
	}
}
