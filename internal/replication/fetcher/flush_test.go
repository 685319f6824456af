package fetcher

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/partition"
)

// Records that were taken over become durable also when their leader is left at that
// moment, be it for another one or because this replica is elected: nobody else begins that
// flush round.
func TestFlush_OfALeaderThatIsLeft(t *testing.T) {
	for _, elected := range []bool{false, true} {
		inBubble(t, 1, func(r *rig) {
			p := r.follower.partitions[0]
			r.produce(0, "x") // before the follower comes: its first answer has records
			synctest.Wait()
			left := false
			r.onProgress = func(*partition.Partition) {
				if !left {
					left = true
					r.fetcher.Forget(p)
				}
			}
			r.follow(0)
			synctest.Wait()
			if !left || p.Log().End() != 1 {
				t.Fatalf("left %v, end %d", left, p.Log().End())
			}
			if elected {
				p.Lead(partition.Leadership{Epoch: 2, PartitionEpoch: 9, Replicas: []kafka.BrokerID{follows}, ISR: []kafka.BrokerID{follows}, MinISR: 1,
					Candidates: []isr.Candidate{{ID: follows, Epoch: incarnation[follows]}}})
			}
			<-time.After(time.Second)
			if o := p.Offsets(); o.Durable != 1 || elected && o.HighWatermark != 1 {
				t.Errorf("elected %v: %+v", elected, o)
			}
		})
	}
}

// pageCached resolves the settings of a topic in that mode.
func pageCached(t *testing.T) *config.Topic {
	t.Helper()
	c, err := config.ResolveTopic(nil, map[string]string{"durability": "page-cache"})
	if err != nil {
		t.Fatal(err)
	}
	return &c
}

// A follower's disk stands still. Topics in page-cache mode promise not to wait for it, and
// what they write comes through the same session.
func TestFlush_PageCacheDoesNotWaitForAFollowersDisk(t *testing.T) {
	inBubble(t, 2, func(r *rig) {
		cached := pageCached(t)
		r.leader.partitions[1].SetConfig(cached)
		r.follower.partitions[1].SetConfig(cached)
		r.lead(1)
		r.follow(0)
		r.follow(1)
		<-time.After(2 * time.Second)
		r.produce(1, "warm").acked(50 * time.Millisecond)
		r.produce(0, "warm").acked(50 * time.Millisecond)
		r.follower.ground.Disk.SetLatency(clock.Real{}, func(op vfs.Op, name string, _ int) time.Duration {
			if (op == vfs.OpSync || op == vfs.OpWrite) && strings.Contains(name, "journal") {
				return 5 * time.Second
			}
			return 0
		})
		slow := r.produce(0, "waits for the disk")
		<-time.After(20 * time.Millisecond)
		r.produce(1, "does not").acked(100 * time.Millisecond)
		r.follower.ground.Disk.SetLatency(clock.Real{}, nil)
		slow.acked(20 * time.Second)
	})
}

// A topic leaves page-cache mode, and the follower's metadata is behind the leader's. A
// write from after the change is not acknowledged before the follower has it on its disk,
// and then it is, without another one.
func TestFlush_AfterPageCacheMode(t *testing.T) {
	inBubble(t, 1, func(r *rig) {
		r.follower.partitions[0].SetConfig(pageCached(t)) // the leader's topic has fsync
		r.follow(0)
		<-time.After(650 * time.Millisecond)
		w := r.produce(0, "x")
		<-time.After(time.Second)
		if w.isAcked() {
			t.Errorf("acknowledged, and the follower's disk has it up to %d", r.follower.partitions[0].Offsets().Durable)
		}
		r.follower.partitions[0].SetConfig(&r.settings)
		w.acked(50 * time.Millisecond)
		if o := r.follower.partitions[0].Offsets(); o.Durable != 1 {
			t.Errorf("%+v", o)
		}
	})
}
