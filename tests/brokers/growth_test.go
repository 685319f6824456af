package brokers_test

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
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/admin"
)

// scalingRig is a test cluster with helpers for draining and decommissioning brokers.
type scalingRig struct {
	*flock
	c *kgo.Client
}

func withScalingRig(t *testing.T, seed uint64, brokers int, test func(scalingRig), settings ...string) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, seed, brokers, settings...)
		f.startAll()
		defer f.stopAll()
		g := scalingRig{f, f.client(kgo.ProducerBatchCompression(kgo.NoCompression()))}
		defer g.c.Close()
		g.awaitPlan("all brokers", func(s reassignment.Status) bool { return upIn(s) == brokers })
		test(g)
	})
}

func upIn(s reassignment.Status) int {
	return len(slices.DeleteFunc(slices.Clone(s.Brokers), func(b reassignment.BrokerStatus) bool { return b.State != "up" }))
}

func (g scalingRig) intend(intent int8, brokers ...kafka.BrokerID) error {
	q, list := kmsg.NewPtrAlterPartitionAssignmentsRequest(), kbin.AppendCompactArrayLen(nil, len(brokers))
	for _, id := range brokers {
		list = kbin.AppendInt32(list, int32(id))
	}
	q.UnknownTags.Set(wire.IntentTag, []byte{byte(intent)})
	q.UnknownTags.Set(wire.BrokersTag, list)
	r := request[*kmsg.AlterPartitionAssignmentsResponse](g.t, g.c, q)
	if r.ErrorCode != 0 {
		return fmt.Errorf("%w: %s", kerr.ErrorForCode(r.ErrorCode), *r.ErrorMessage)
	}
	return nil
}

func (g scalingRig) mustIntend(intent int8, brokers ...kafka.BrokerID) {
	g.t.Helper()
	if err := g.intend(intent, brokers...); err != nil {
		g.t.Fatal(err)
	}
}

func (g scalingRig) awaitPlan(what string, ok func(reassignment.Status) bool) (s reassignment.Status) {
	g.t.Helper()
	for range 600 {
		body, err := reportOf(g.t, g.c, kafka.NoBroker, admin.MovesRoute)
		if s = (reassignment.Status{}); err == nil && json.Unmarshal(body, &s) == nil && ok(s) {
			return s
		}
		<-time.After(100 * time.Millisecond)
	}
	g.t.Fatalf("waited for %s in vain: %+v", what, s)
	return s
}

// wantWarning checks that a reassignment warning contains `words`. It asks all running brokers, because any of them
// may be the controller.
func (g scalingRig) wantWarning(words string) {
	g.t.Helper()
	<-time.After(2 * time.Second)
	var all []admin.CheckStatus
	for _, b := range g.boxes {
		if b.node != nil {
			all = append(all, statusOf(g.t, g.c, b.id).Checks...)
		}
	}
	if !slices.ContainsFunc(all, func(c admin.CheckStatus) bool { return c.Name == "moves" && strings.Contains(c.Reason, words) }) {
		g.t.Errorf("nobody says %q: %v", words, all)
	}
}

func isEmptied(id kafka.BrokerID) func(reassignment.Status) bool {
	return func(s reassignment.Status) bool { return s.Brokers[id-1].Now.Replicas == 0 }
}

// fill writes records of 100 kB, numbered from `from` up to `to`, to partition 0.
func (g scalingRig) fill(topic string, from, to int) {
	g.t.Helper()
	for i := from; i < to; i++ {
		r := &kgo.Record{Topic: topic, Key: make([]byte, 100_000), Value: fmt.Append(nil, i)}
		if err := g.c.ProduceSync(context.Background(), r).FirstErr(); err != nil {
			g.t.Fatal(err)
		}
	}
}

func (g scalingRig) follower(topic string) *box {
	return g.boxes[g.replicas(kadm.NewClient(g.c), topic)[1]-1]
}

// A partition is written ten times as fast as the reassignment throttle allows. The reassignment must still finish,
// and must copy the old records no faster than the throttle.
func TestGrowth_TheRateIsOnTopOfWrites(t *testing.T) {
	withScalingRig(t, 1, 4, func(g scalingRig) {
		g.createTopic(g.c, "orders", 1, 3)
		g.fill("orders", 0, 10)
		from, began, n := g.follower("orders"), time.Now(), 10
		g.mustIntend(wire.IntentDrain, from.id)
		for ; slices.Contains(g.replicas(kadm.NewClient(g.c), "orders"), int32(from.id)) && n < 300; n++ {
			g.fill("orders", n, n+1)
			<-time.After(100 * time.Millisecond)
		}
		if took := time.Since(began); took < 8*time.Second || took > 16*time.Second {
			g.t.Errorf("1 MB at 100 kB a second took %v", took)
		}
		wantValues(g.t, g.readAll("orders", 0, n), numbers(0, n))
	}, "move.bytes.per.second", "100000")
}

func TestGrowth_ADeadBrokerIsReplacedAfterItsTime(t *testing.T) {
	withScalingRig(t, 2, 4, func(g scalingRig) {
		g.createTopic(g.c, "orders", 1, 2)
		g.fill("orders", 0, 10)
		dead, began := g.follower("orders"), time.Now()
		dead.kill(1)
		g.awaitPlan("the replacement", isEmptied(dead.id))
		// Writes wait for the second replica, so the copy must not be throttled: that would take 15 minutes.
		if took := time.Since(began); took < 20*time.Second {
			g.t.Errorf("it was replaced after %v", took)
		}
		g.awaitISR(g.c, "orders", 0, 2)
		g.wantWarning(fmt.Sprintf("if it is gone for good, run `holdfast cluster decommission %d`", dead.id))
		g.fill("orders", 10, 11)
		wantValues(g.t, g.readAll("orders", 0, 11), numbers(0, 11))
	}, "broker.replace.after.ms", "20000", "move.bytes.per.second", "1024")
}

// Two dead brokers must not be replaced automatically: a whole rack may be cut off, and its replicas would fill the
// other disks.
func TestGrowth_TwoDeadBrokersWaitForAnOperator(t *testing.T) {
	withScalingRig(t, 7, 5, func(g scalingRig) {
		g.createTopic(g.c, "orders", 5, 3)
		g.boxes[3].kill(1)
		g.boxes[4].kill(2)
		<-time.After(15 * time.Second)
		g.wantWarning("the replicas of broker 5 are not replaced while several brokers are down")
		g.mustIntend(wire.IntentDecommission, 4, 5)
		g.awaitPlan("their removal", func(s reassignment.Status) bool { return len(s.Brokers) == 3 && s.Brokers[0].Now.Replicas == 5 })
	}, "broker.replace.after.ms", "5000")
}

func TestGrowth_ADrainIsTakenBack(t *testing.T) {
	withScalingRig(t, 3, 4, func(g scalingRig) {
		g.createTopic(g.c, "orders", 1, 3)
		g.fill("orders", 0, 10)
		before, from := g.replicas(kadm.NewClient(g.c), "orders"), g.follower("orders")
		g.mustIntend(wire.IntentDrain, from.id)
		g.awaitPlan("the move", func(s reassignment.Status) bool { return s.RunningCount == 1 && s.BytesLeft > 0 && s.SecondsLeft > 0 })
		g.mustIntend(wire.IntentCancelDrain, from.id)
		g.awaitPlan("the cancel", func(s reassignment.Status) bool { return s.RunningCount == 0 })
		<-time.After(time.Second)
		if got := g.replicas(kadm.NewClient(g.c), "orders"); !slices.Equal(slices.Sorted(slices.Values(got)),
			slices.Sorted(slices.Values(before))) {
			g.t.Errorf("the replicas are %v, and were %v", got, before)
		}
	}, "move.bytes.per.second", "1024")
}

func TestGrowth_TheControllerIsDecommissioned(t *testing.T) {
	withScalingRig(t, 4, 4, func(g scalingRig) {
		g.createTopic(g.c, "orders", 4, 3)
		g.produce(g.c, "orders", 0, 0, 10)
		quorum := kmsg.NewPtrDescribeQuorumRequest()
		quorum.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: kafka.MetadataTopic,
			Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}}
		gone := g.boxes[request[*kmsg.DescribeQuorumResponse](g.t, g.c, quorum).Topics[0].Partitions[0].LeaderID-1]
		g.mustIntend(wire.IntentDecommission, gone.id)
		g.awaitPlan("the drain", isEmptied(gone.id))
		<-time.After(5 * time.Second)
		g.wantWarning("is decommissioned and empty: stop it")
		if err := gone.stop(); err != nil {
			g.t.Fatal(err)
		}
		g.awaitPlan("its removal", func(s reassignment.Status) bool { return len(s.Brokers) == 3 && slices.Contains(s.Retired, gone.id) })
		if err := gone.start(context.Background()); err == nil || !strings.Contains(err.Error(), "was decommissioned") {
			g.t.Fatalf("it starts again with: %v", err)
		}
		g.mustIntend(wire.IntentCancelDrain, gone.id)
		g.startAll()
		g.mustIntend(wire.IntentBalance)
		g.awaitPlan("its share", func(s reassignment.Status) bool {
			return !s.Balancing && upIn(s) == 4 && s.Brokers[gone.id-1].Now.Replicas == 3
		})
		wantValues(g.t, g.readAll("orders", 0, 10), numbers(0, 10))
	})
}

func TestGrowth_WhatCannotBeDoneIsRefused(t *testing.T) {
	withScalingRig(t, 5, 4, func(g scalingRig) {
		g.createTopic(g.c, "orders", 4, 3)
		g.fill("orders", 0, 10)
		refused := func(want error, words string, brokers ...kafka.BrokerID) {
			g.t.Helper()
			if err := g.intend(wire.IntentDrain, brokers...); !errors.Is(err, want) || !strings.Contains(err.Error(), words) {
				g.t.Errorf("a drain of %v: %v, want %q", brokers, err, words)
			}
		}
		refused(kerr.PolicyViolation, "has no broker 9", 9)
		refused(kerr.PolicyViolation, "only 2 broker(s) would stay", 1, 2)
		refused(kerr.InvalidRequest, "name 1 to")
		for _, b := range g.boxes {
			free, total, _ := b.ground.FS.Space(dataDir)
			b.ground.Disk.SetCapacity((total - free) * 100 / 82)
		}
		refused(kerr.PolicyViolation, "no broker has room", 1)
		g.awaitPlan("nothing to move", func(s reassignment.Status) bool {
			return s.Brokers[0].Stage == meta.Staying.String() &&
				s.RunningCount == 0
		})
	})
}

func (g scalingRig) deletedNames() (names []string) {
	g.t.Helper()
	var d reassignment.Deletions
	body, err := reportOf(g.t, g.c, kafka.NoBroker, admin.DeletedRoute)
	if err = errors.Join(err, json.Unmarshal(body, &d)); err != nil {
		g.t.Fatal(err)
	}
	for _, t := range d.Topics {
		names = append(names, t.Topic)
	}
	return names
}

func TestGrowth_DeletedTopicsGoInTimeOrForRoom(t *testing.T) {
	withScalingRig(t, 6, 3, func(g scalingRig) {
		ctx, adm := context.Background(), kadm.NewClient(g.c)
		after := func(d time.Duration, want ...string) {
			g.t.Helper()
			<-time.After(d)
			if got := g.deletedNames(); !slices.Equal(got, want) {
				g.t.Fatalf("the deleted topics are %v, want %v", got, want)
			}
		}
		pause := func(value string) {
			if r, err := adm.AlterBrokerConfigs(ctx, set("deletion.paused", value)); err != nil || r[0].Err != nil {
				g.t.Fatal(r, err)
			}
		}
		for _, name := range []string{"first", "second", "third"} {
			g.createTopic(g.c, name, 1, 3)
			g.fill(name, 0, 40)
			if _, err := adm.DeleteTopic(ctx, name); err != nil {
				g.t.Fatal(err)
			}
			<-time.After(time.Second)
		}
		after(2*time.Second, "first", "second", "third")
		disk := g.boxes[1].ground
		free, total, _ := disk.FS.Space(dataDir)
		// disk usage is over the limit by a quarter of one topic's size
		disk.Disk.SetCapacity((total - free - 1_000_000) * 100 / 85)
		after(6*time.Second, "second", "third")
		pause("true")
		after(20*time.Second, "second", "third")
		pause("false")
		after(2 * time.Second)
	}, "topic.delete.retention.ms", "20000")
}
