package brokers_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

// A share group has finished broker 2's records at offsets 20 to 49. While the group is idle, broker 3 returns with
// other records at those offsets, becomes the only replica, and loses power. The group must still get broker 3's
// records.
func TestForked_ALaterLossOfTheTailHidesNothing(t *testing.T) {
	withTruncationRig(t, func(y truncationRig) {
		y.forceTruncation()
		h := y.joinConsumer("worker")
		h.gets(100, "0-49x1")
		h.acks(sharepartition.Accept, 0, 49, kafka.ErrNone)
		h.close()
		y.gaps.must(y.boxes[1].stop())
		y.gaps.must(y.boxes[2].start(y.t.Context()))
		y.force("jobs", 3)
		y.move(y.adm, "jobs", 3)
		y.within(time.Minute, "broker 3 has the only copy", func() bool { return len(y.replicas(y.adm, "jobs")) == 1 })
		y.setTopic("jobs", "durability", "page-cache")
		cutPower := func(seed uint64) {
			y.boxes[2].powerCut(seed)
			y.gaps.must(y.boxes[2].start(y.t.Context()))
			<-time.After(10 * time.Second)
		}
		cutPower(1)
		cutPower(2)
		h = y.joinConsumer("next")
		from := y.figures(0).Start
		if from > 20 {
			y.t.Fatalf("the queue goes on at %d, and has never had broker 3's records from 20 on", from)
		}
		h.gets(100, fmt.Sprintf("%d-39x1", from))
		h.accepts(from, 39)
		h.close()
		cutPower(3)
		y.joinConsumer("last").gets(100, "") // records finished since the divergence stay finished
	})
}

// Broker 3 has uncommitted records at offsets 20 to 39. The other brokers wrote different records there, and lost
// them with their page caches. Broker 3 must not be elected automatically.
func TestForked_NoElectionBringsAnOldTailBack(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newTxnFlock(t, 2, 3)
		f.begin()
		y, old, must := shareRigOf(f), f.boxes[2], gapRig{flock: f.flock}.must
		y.createOn(y.admin, "jobs", 1, "2", 3, 2, 1)
		y.setTopic("jobs", "durability", "page-cache")
		y.produce(y.admin, "jobs", 0, 0, 20)
		y.lineToGroups()
		y.appendUncommitted(old, 20)
		y.world.Network.Partition([]string{old.host}, y.others(old), false)
		<-time.After(20 * time.Second)
		c := y.client()
		defer c.Close()
		y.produce(c, "jobs", 0, 100, 130)
		wantRefusal(t, "a commit", y.lineToGroups().commit(commitAt(8, "g", "jobs", 45)), kafka.ErrNone)
		y.boxes[0].powerCut(1)
		y.boxes[1].powerCut(1)
		y.startAll()
		<-time.After(time.Minute)
		topics, err := y.adm.ListTopics(t.Context(), "jobs")
		must(err)
		if leader := topics["jobs"].Partitions[0].Leader; leader != -1 {
			t.Fatalf("broker %d is elected", leader)
		}
		y.force("jobs", 3)
		<-time.After(5 * time.Second)
		if _, end := y.ends("jobs"); end != 40 {
			t.Fatalf("the log ends at %d, and lacks the old tail", end)
		}
		if at, code := y.lineToGroups().offset("g", "jobs", false); at < 0 || at > 20 || code != kafka.ErrNone {
			t.Errorf("the group stands at %d (%v), want 20 at most", at, code)
		}
	})
}

// appendUncommitted isolates the leader of "jobs", makes it append n records, and kills it.
func (y shareRig) appendUncommitted(leader *box, n int) {
	c := y.client(kgo.ManualFlushing(), kgo.DisableIdempotentWrite())
	defer c.Close()
	gapRig{flock: y.flock}.must(c.Ping(y.t.Context()))
	y.world.Network.Partition([]string{leader.host}, y.others(leader), true)
	for range n {
		c.Produce(y.t.Context(), &kgo.Record{Topic: "jobs", Value: []byte("old")}, nil)
	}
	ctx, cancel := context.WithTimeout(y.t.Context(), 300*time.Millisecond)
	defer cancel()
	if c.Flush(ctx) == nil {
		y.t.Fatal("a leader without followers has acknowledged records")
	}
	leader.kill(1)
}

// withTruncatedQueue runs `test` with a share group that has finished offsets 0 to 39, and has no members while the
// log is truncated to 20 and grows to 50.
func withTruncatedQueue(t *testing.T, test func(y truncationRig)) {
	withTruncationRig(t, func(y truncationRig) {
		h := y.joinConsumer("worker")
		h.gets(100, "0-39x1")
		h.accepts(0, 39)
		h.close()
		h.heartbeat(-1)
		y.forceTruncation()
		test(y)
	})
}

// The stored state of an idle share-partition must be rewound after a truncation. Backups copy the stored state,
// and the log forgets a truncation once the log start offset passes it.
func TestForked_AStoppedQueueGoesBackInItsStoredState(t *testing.T) {
	withTruncatedQueue(t, func(y truncationRig) {
		<-time.After(5 * time.Second)
		y.gaps.must(y.boxes[1].stop())
		answer := ask[*kmsg.DescribeShareGroupOffsetsResponse](y.lineToGroups(), &kmsg.DescribeShareGroupOffsetsRequest{
			Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "work"}}})
		if start := answer.Groups[0].Topics[0].Partitions[0].StartOffset; start != 20 {
			y.t.Errorf("without a leader to ask, the queue starts at %d", start)
		}
	})
}

func TestForked_ATrimBeyondTheCutCountsAsExpired(t *testing.T) {
	withTruncatedQueue(t, func(y truncationRig) {
		y.trimJobs(30)
		if f := y.figures(0); f.Start != 30 || f.Expired < 10 {
			y.t.Errorf("10 new jobs are gone, and the queue has %+v", f)
		}
	})
}

// A group has consumed an earlier copy of a mirror, and the new copy ends before the group's committed offset. A
// forced promotion must rewind that offset.
func TestForked_AForcedPromotionSetsAnInheritedOffsetBack(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("orders", 1)
		s.there.produce(s.there.admin, "orders", 0, 0, 2)
		s.mirror("orders")
		s.wantValues("orders", numbers(0, 2))
		s.here.seek("g", "orders", 60)
		if err := s.promote(mirrorcall.Promotion{All: true, Force: true}); err != nil {
			t.Fatal(err)
		}
		s.here.produce(s.here.admin, "orders", 0, 0, 100)
		<-time.After(5 * time.Second)
		if at := s.here.position("g", "orders"); at != 2 {
			t.Errorf("the group stands at %d, and the new records begin at 2", at)
		}
		s.here.seek("g", "orders", 60)
		s.here.stopAll()
		s.here.startAll()
		<-time.After(5 * time.Second)
		if at := s.here.position("g", "orders"); at != 60 {
			t.Errorf("an offset of the new records has become %d", at)
		}
	})
}

// While a coordinator is down, a restore point reuses its offsets from the previous point. Those offsets predate a
// forced recovery that truncated the log, so they must be rewound.
func TestForked_ASilentCoordinatorsOffsetsGoBackInAPoint(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 5, "offsets.topic.replication.factor", "1")
		y := shareRigOf(v.txnFlock)
		y.createOn(y.admin, "orders", 1, "1", 3, 2)
		y.flock.coordinator(y.admin, "billing")
		y.move(y.adm, kafka.OffsetsTopic, 4)
		y.produce(y.admin, "orders", 0, 0, 5)
		<-time.After(5 * time.Second)
		y.boxes[1].kill(1)
		y.awaitISR(y.admin, "orders", 0, 1)
		y.produce(y.admin, "orders", 0, 5, 15)
		v.seek("billing", "orders", 15)
		v.point()
		v.must(y.boxes[2].stop())
		v.must(y.boxes[1].start(t.Context()))
		y.boxes[3].kill(1)
		y.force("orders", 2)
		c := y.client()
		defer c.Close()
		y.produce(c, "orders", 0, 100, 120)
		h := v.anyPoint()
		v.must(y.boxes[3].start(t.Context()))
		v.wantRestored("orders", h.Point, v.records("orders"))
		if at := v.position("billing", "restored0"); h.Silent != 1 || at < 0 || at > 5 {
			t.Errorf("the group is at %d, and the new records begin at 5: %+v", at, h)
		}
	})
}

// A mirror that is behind a share group's start offset must not rewind the group, because the mirror will get the
// same records at the same offsets, in whatever leader epoch.
func TestForked_AMirrorThatIsBehindSetsNoQueueBack(t *testing.T) {
	restartBehind(t, false)
	restartBehind(t, true)
}

func restartBehind(t *testing.T, isPromoted bool) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("jobs", 1)
		s.there.produce(s.there.admin, "jobs", 0, 0, 2)
		s.mirror("jobs")
		s.wantValues("jobs", numbers(0, 2))
		s.call(mirrorcall.Call{Kind: mirrorcall.MigrateGroups,
			Commits: []mirrorsource.Group{{Name: "work", Commits: []mirrorsource.Commit{{Topic: "jobs", Offset: 60, Share: true}}}}})
		s.here.seek("g", "jobs", 70)
		s.here.stopAll()
		s.here.startAll()
		s.there.produce(s.there.admin, "jobs", 0, 2, 62)
		s.wantValues("jobs", numbers(0, 62))
		if isPromoted {
			if err := s.promote(mirrorcall.Promotion{All: true, Force: true}); err != nil {
				t.Fatal(err)
			}
			<-time.After(5 * time.Second)
			if at := s.here.position("g", "jobs"); at != 62 {
				t.Errorf("the group that was further than the copy stands at %d", at)
			}
		}
		shareRigOf(s.here).joinConsumer("a").gets(100, "60-61x1")
	})
}
