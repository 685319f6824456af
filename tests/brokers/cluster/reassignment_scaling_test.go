package cluster_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/report"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// wantWarning checks that a reassignment warning contains `words`. It asks all running brokers, because any of them
// may be the controller.
func wantWarning(g fixture.ScalingCluster, words string) {
	g.T.Helper()
	<-time.After(2 * time.Second)
	var all []report.CheckStatus
	for _, b := range g.Brokers {
		if b.Node != nil {
			all = append(all, brokertest.StatusOf(g.T, g.Admin, b.ID).Checks...)
		}
	}
	if !slices.ContainsFunc(all, func(c report.CheckStatus) bool { return c.Name == "moves" && strings.Contains(c.Reason, words) }) {
		g.T.Errorf("nobody says %q: %v", words, all)
	}
}

func isEmptied(id kafka.BrokerID) func(reassignment.Status) bool {
	return func(s reassignment.Status) bool { return s.Brokers[id-1].Now.Replicas == 0 }
}

func followerOf(g fixture.ScalingCluster, topic string) *brokertest.Broker {
	return g.Brokers[g.Replicas(kadm.NewClient(g.Admin), topic)[1]-1]
}

// A partition is written ten times as fast as the reassignment throttle allows. The reassignment must still finish,
// and must copy the old records no faster than the throttle.
func TestGrowth_TheRateIsOnTopOfWrites(t *testing.T) {
	fixture.WithScalingCluster(t, 1, 4, func(g fixture.ScalingCluster) {
		g.CreateTopic(g.Admin, "orders", 1, 3)
		g.Fill("orders", 0, 10)
		from, began, n := followerOf(g, "orders"), time.Now(), 10
		g.MustIntend(wire.IntentDrain, from.ID)
		for ; slices.Contains(g.Replicas(kadm.NewClient(g.Admin), "orders"), int32(from.ID)) && n < 300; n++ {
			g.Fill("orders", n, n+1)
			<-time.After(100 * time.Millisecond)
		}
		if took := time.Since(began); took < 8*time.Second || took > 16*time.Second {
			g.T.Errorf("1 MB at 100 kB a second took %v", took)
		}
		brokertest.WantValues(g.T, g.ReadAll("orders", 0, n), brokertest.Numbers(0, n))
	}, "move.bytes.per.second", "100000")
}

func TestGrowth_ADeadBrokerIsReplacedAfterItsTime(t *testing.T) {
	fixture.WithScalingCluster(t, 2, 4, func(g fixture.ScalingCluster) {
		g.CreateTopic(g.Admin, "orders", 1, 2)
		g.Fill("orders", 0, 10)
		dead, began := followerOf(g, "orders"), time.Now()
		dead.Kill(1)
		g.AwaitPlan("the replacement", isEmptied(dead.ID))
		// Writes wait for the second replica, so the copy must not be throttled: that would take 15 minutes.
		if took := time.Since(began); took < 20*time.Second {
			g.T.Errorf("it was replaced after %v", took)
		}
		g.AwaitISR(g.Admin, "orders", 0, 2)
		wantWarning(g, fmt.Sprintf("if it is gone for good, run `holdfast cluster decommission %d`", dead.ID))
		g.Fill("orders", 10, 11)
		brokertest.WantValues(g.T, g.ReadAll("orders", 0, 11), brokertest.Numbers(0, 11))
	}, "broker.replace.after.ms", "20000", "move.bytes.per.second", "1024")
}

// Two dead brokers must not be replaced automatically: a whole rack may be cut off, and its replicas would fill the
// other disks.
func TestGrowth_TwoDeadBrokersWaitForAnOperator(t *testing.T) {
	fixture.WithScalingCluster(t, 7, 5, func(g fixture.ScalingCluster) {
		g.CreateTopic(g.Admin, "orders", 5, 3)
		g.Brokers[3].Kill(1)
		g.Brokers[4].Kill(2)
		<-time.After(15 * time.Second)
		wantWarning(g, "the replicas of broker 5 are not replaced while several brokers are down")
		g.MustIntend(wire.IntentDecommission, 4, 5)
		g.AwaitPlan("their removal", func(s reassignment.Status) bool { return len(s.Brokers) == 3 && s.Brokers[0].Now.Replicas == 5 })
	}, "broker.replace.after.ms", "5000")
}

func TestGrowth_ADrainIsTakenBack(t *testing.T) {
	fixture.WithScalingCluster(t, 3, 4, func(g fixture.ScalingCluster) {
		g.CreateTopic(g.Admin, "orders", 1, 3)
		g.Fill("orders", 0, 10)
		before, from := g.Replicas(kadm.NewClient(g.Admin), "orders"), followerOf(g, "orders")
		g.MustIntend(wire.IntentDrain, from.ID)
		g.AwaitPlan("the move", func(s reassignment.Status) bool { return s.RunningCount == 1 && s.BytesLeft > 0 && s.SecondsLeft > 0 })
		g.MustIntend(wire.IntentCancelDrain, from.ID)
		g.AwaitPlan("the cancel", func(s reassignment.Status) bool { return s.RunningCount == 0 })
		<-time.After(time.Second)
		if got := g.Replicas(kadm.NewClient(g.Admin), "orders"); !slices.Equal(slices.Sorted(slices.Values(got)),
			slices.Sorted(slices.Values(before))) {
			g.T.Errorf("the replicas are %v, and were %v", got, before)
		}
	}, "move.bytes.per.second", "1024")
}

func TestGrowth_TheControllerIsDecommissioned(t *testing.T) {
	fixture.WithScalingCluster(t, 4, 4, func(g fixture.ScalingCluster) {
		g.CreateTopic(g.Admin, "orders", 4, 3)
		g.Produce(g.Admin, "orders", 0, 0, 10)
		quorum := kmsg.NewPtrDescribeQuorumRequest()
		quorum.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: kafka.MetadataTopic,
			Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}}
		gone := g.Brokers[brokertest.Request[*kmsg.DescribeQuorumResponse](g.T, g.Admin, quorum).Topics[0].Partitions[0].LeaderID-1]
		g.MustIntend(wire.IntentDecommission, gone.ID)
		g.AwaitPlan("the drain", isEmptied(gone.ID))
		<-time.After(5 * time.Second)
		wantWarning(g, "is decommissioned and empty: stop it")
		if err := gone.Stop(); err != nil {
			g.T.Fatal(err)
		}
		g.AwaitPlan("its removal", func(s reassignment.Status) bool { return len(s.Brokers) == 3 && slices.Contains(s.Retired, gone.ID) })
		if err := gone.Start(context.Background()); err == nil || !strings.Contains(err.Error(), "was decommissioned") {
			g.T.Fatalf("it starts again with: %v", err)
		}
		g.MustIntend(wire.IntentCancelDrain, gone.ID)
		g.StartAll()
		g.MustIntend(wire.IntentBalance)
		g.AwaitPlan("its share", func(s reassignment.Status) bool {
			return !s.Balancing && fixture.BrokersUp(s) == 4 && s.Brokers[gone.ID-1].Now.Replicas == 3
		})
		brokertest.WantValues(g.T, g.ReadAll("orders", 0, 10), brokertest.Numbers(0, 10))
	})
}

func TestGrowth_WhatCannotBeDoneIsRefused(t *testing.T) {
	fixture.WithScalingCluster(t, 5, 4, func(g fixture.ScalingCluster) {
		g.CreateTopic(g.Admin, "orders", 4, 3)
		g.Fill("orders", 0, 10)
		refused := func(want error, words string, brokers ...kafka.BrokerID) {
			g.T.Helper()
			if err := g.Intend(wire.IntentDrain, brokers...); !errors.Is(err, want) || !strings.Contains(err.Error(), words) {
				g.T.Errorf("a drain of %v: %v, want %q", brokers, err, words)
			}
		}
		refused(kerr.PolicyViolation, "has no broker 9", 9)
		refused(kerr.PolicyViolation, "only 2 brokers would stay", 1, 2)
		refused(kerr.InvalidRequest, "name 1 to")
		for _, b := range g.Brokers {
			free, total, _ := b.Env.FS.Space(brokertest.DataDir)
			b.Env.Disk.SetCapacity((total - free) * 100 / 82)
		}
		refused(kerr.PolicyViolation, "no broker has room", 1)
		g.AwaitPlan("nothing to move", func(s reassignment.Status) bool {
			return s.Brokers[0].Stage == meta.Staying.String() &&
				s.RunningCount == 0
		})
	})
}

func deletedNames(g fixture.ScalingCluster) (names []string) {
	g.T.Helper()
	var d reassignment.Deletions
	body, err := brokertest.ReportOf(g.T, g.Admin, kafka.NoBroker, report.DeletedRoute.Path)
	if err = errors.Join(err, json.Unmarshal(body, &d)); err != nil {
		g.T.Fatal(err)
	}
	for _, t := range d.Topics {
		names = append(names, t.Topic)
	}
	return names
}

func TestGrowth_DeletedTopicsGoInTimeOrForRoom(t *testing.T) {
	fixture.WithScalingCluster(t, 6, 3, func(g fixture.ScalingCluster) {
		ctx, adm := context.Background(), kadm.NewClient(g.Admin)
		after := func(d time.Duration, want ...string) {
			g.T.Helper()
			<-time.After(d)
			if got := deletedNames(g); !slices.Equal(got, want) {
				g.T.Fatalf("the deleted topics are %v, want %v", got, want)
			}
		}
		pause := func(value string) {
			if r, err := adm.AlterBrokerConfigs(ctx, brokertest.SetConfigs("deletion.paused", value)); err != nil || r[0].Err != nil {
				g.T.Fatal(r, err)
			}
		}
		for _, name := range []string{"first", "second", "third"} {
			g.CreateTopic(g.Admin, name, 1, 3)
			g.Fill(name, 0, 40)
			if _, err := adm.DeleteTopic(ctx, name); err != nil {
				g.T.Fatal(err)
			}
			<-time.After(time.Second)
		}
		after(2*time.Second, "first", "second", "third")
		disk := g.Brokers[1].Env
		free, total, _ := disk.FS.Space(brokertest.DataDir)
		// disk usage is over the limit by a quarter of one topic's size
		disk.Disk.SetCapacity((total - free - 1_000_000) * 100 / 85)
		after(6*time.Second, "second", "third")
		pause("true")
		after(20*time.Second, "second", "third")
		pause("false")
		after(2 * time.Second)
	}, "topic.delete.retention.ms", "20000")
}
