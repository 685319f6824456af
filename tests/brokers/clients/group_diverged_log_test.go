package clients_test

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
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// A share group has finished broker 2's records at offsets 20 to 49. While the group is idle, broker 3 returns with
// other records at those offsets, becomes the only replica, and loses power. The group must still get broker 3's
// records.
func TestForked_ALaterLossOfTheTailHidesNothing(t *testing.T) {
	withTruncationRig(t, func(y truncationRig) {
		y.forceTruncation()
		h := y.JoinConsumer("worker")
		h.Gets(100, "0-49x1")
		h.Acks(sharepartition.Accept, 0, 49, kafka.ErrNone)
		h.Close()
		y.gaps.Must(y.Brokers[1].Stop())
		y.gaps.Must(y.Brokers[2].Start(y.T.Context()))
		force(y.ShareCluster.TxnCluster, "jobs", 3)
		y.Reassign(y.Kadm, "jobs", 3)
		polling.Within(time.Minute).Until(y.T, "broker 3 has the only copy", func() bool { return len(y.Replicas(y.Kadm, "jobs")) == 1 })
		y.SetTopic("jobs", "durability", "page-cache")
		cutPower := func(seed uint64) {
			y.Brokers[2].PowerCut(seed)
			y.gaps.Must(y.Brokers[2].Start(y.T.Context()))
			<-time.After(10 * time.Second)
		}
		cutPower(1)
		cutPower(2)
		h = y.JoinConsumer("next")
		from := y.Figures(0).Start
		if from > 20 {
			y.T.Fatalf("the queue goes on at %d, and has never had broker 3's records from 20 on", from)
		}
		h.Gets(100, fmt.Sprintf("%d-39x1", from))
		h.Accepts(from, 39)
		h.Close()
		cutPower(3)
		y.JoinConsumer("last").Gets(100, "") // records finished since the divergence stay finished
	})
}

// Broker 3 has uncommitted records at offsets 20 to 39. The other brokers wrote different records there, and lost
// them with their page caches. Broker 3 must not be elected automatically.
func TestForked_NoElectionBringsAnOldTailBack(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.NewTxnCluster(t, 2, 3)
		f.Start()
		y, old, must := fixture.ShareClusterOf(f), f.Brokers[2], f.Must
		y.CreateOn(y.Admin, "jobs", 1, "2", 3, 2, 1)
		y.SetTopic("jobs", "durability", "page-cache")
		y.Produce(y.Admin, "jobs", 0, 0, 20)
		y.DialCoordinator()
		appendUncommitted(y, old, 20)
		y.World.Network.Partition([]string{old.Host}, y.OtherHosts(old), false)
		<-time.After(20 * time.Second)
		c := y.Client()
		defer c.Close()
		y.Produce(c, "jobs", 0, 100, 130)
		brokertest.WantCode(t, "a commit", y.DialCoordinator().Commit(brokertest.CommitRequest(8, "g", "jobs", 45)), kafka.ErrNone)
		y.Brokers[0].PowerCut(1)
		y.Brokers[1].PowerCut(1)
		y.StartAll()
		<-time.After(time.Minute)
		topics, err := y.Kadm.ListTopics(t.Context(), "jobs")
		must(err)
		if leader := topics["jobs"].Partitions[0].Leader; leader != -1 {
			t.Fatalf("broker %d is elected", leader)
		}
		force(y.TxnCluster, "jobs", 3)
		<-time.After(5 * time.Second)
		if _, end := y.Ends("jobs"); end != 40 {
			t.Fatalf("the log ends at %d, and lacks the old tail", end)
		}
		if at, code := y.DialCoordinator().Offset("g", "jobs", false); at < 0 || at > 20 || code != kafka.ErrNone {
			t.Errorf("the group stands at %d (%v), want 20 at most", at, code)
		}
	})
}

// appendUncommitted isolates the leader of "jobs", makes it append n records, and kills it.
func appendUncommitted(y fixture.ShareCluster, leader *brokertest.Broker, n int) {
	c := y.Client(kgo.ManualFlushing(), kgo.DisableIdempotentWrite())
	defer c.Close()
	y.Must(c.Ping(y.T.Context()))
	y.World.Network.Partition([]string{leader.Host}, y.OtherHosts(leader), true)
	for range n {
		c.Produce(y.T.Context(), &kgo.Record{Topic: "jobs", Value: []byte("old")}, nil)
	}
	ctx, cancel := context.WithTimeout(y.T.Context(), 300*time.Millisecond)
	defer cancel()
	if c.Flush(ctx) == nil {
		y.T.Fatal("a leader without followers has acknowledged records")
	}
	leader.Kill(1)
}

// withTruncatedQueue runs `test` with a share group that has finished offsets 0 to 39, and has no members while the
// log is truncated to 20 and grows to 50.
func withTruncatedQueue(t *testing.T, test func(y truncationRig)) {
	withTruncationRig(t, func(y truncationRig) {
		h := y.JoinConsumer("worker")
		h.Gets(100, "0-39x1")
		h.Accepts(0, 39)
		h.Close()
		h.Heartbeat(-1)
		y.forceTruncation()
		test(y)
	})
}

// The stored state of an idle share-partition must be rewound after a truncation. Backups copy the stored state,
// and the log forgets a truncation once the log start offset passes it.
func TestForked_AStoppedQueueGoesBackInItsStoredState(t *testing.T) {
	withTruncatedQueue(t, func(y truncationRig) {
		<-time.After(5 * time.Second)
		y.gaps.Must(y.Brokers[1].Stop())
		answer := brokertest.RoundTrip[*kmsg.DescribeShareGroupOffsetsResponse](y.DialCoordinator(), &kmsg.DescribeShareGroupOffsetsRequest{
			Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "work"}}})
		if start := answer.Groups[0].Topics[0].Partitions[0].StartOffset; start != 20 {
			y.T.Errorf("without a leader to ask, the queue starts at %d", start)
		}
	})
}

func TestForked_ATrimBeyondTheCutCountsAsExpired(t *testing.T) {
	withTruncatedQueue(t, func(y truncationRig) {
		trimJobs(y.ShareCluster, 30)
		if f := y.Figures(0); f.Start != 30 || f.Expired < 10 {
			y.T.Errorf("10 new jobs are gone, and the queue has %+v", f)
		}
	})
}

// A group has consumed an earlier copy of a mirror, and the new copy ends before the group's committed offset. A
// forced promotion must rewind that offset.
func TestForked_AForcedPromotionSetsAnInheritedOffsetBack(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("orders", 1)
		s.Source.Produce(s.Source.Admin, "orders", 0, 0, 2)
		s.Mirror("orders")
		s.WantValues("orders", brokertest.Numbers(0, 2))
		s.Target.SeekGroup("g", "orders", 60)
		if err := s.Promote(mirrorcall.Promotion{All: true, Force: true}); err != nil {
			t.Fatal(err)
		}
		s.Target.Produce(s.Target.Admin, "orders", 0, 0, 100)
		<-time.After(5 * time.Second)
		if at := s.Target.Position("g", "orders"); at != 2 {
			t.Errorf("the group stands at %d, and the new records begin at 2", at)
		}
		s.Target.SeekGroup("g", "orders", 60)
		s.Target.StopAll()
		s.Target.StartAll()
		<-time.After(5 * time.Second)
		if at := s.Target.Position("g", "orders"); at != 60 {
			t.Errorf("an offset of the new records has become %d", at)
		}
	})
}

// While a coordinator is down, a restore point reuses its offsets from the previous point. Those offsets predate a
// forced recovery that truncated the log, so they must be rewound.
func TestForked_ASilentCoordinatorsOffsetsGoBackInAPoint(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 5, "offsets.topic.replication.factor", "1")
		y := fixture.ShareClusterOf(v.TxnCluster)
		y.CreateOn(y.Admin, "orders", 1, "1", 3, 2)
		y.Coordinator(y.Admin, "billing")
		y.Reassign(y.Kadm, kafka.OffsetsTopic, 4)
		y.Produce(y.Admin, "orders", 0, 0, 5)
		<-time.After(5 * time.Second)
		y.Brokers[1].Kill(1)
		y.AwaitISR(y.Admin, "orders", 0, 1)
		y.Produce(y.Admin, "orders", 0, 5, 15)
		v.SeekGroup("billing", "orders", 15)
		v.Point()
		v.Must(y.Brokers[2].Stop())
		v.Must(y.Brokers[1].Start(t.Context()))
		y.Brokers[3].Kill(1)
		force(y.TxnCluster, "orders", 2)
		c := y.Client()
		defer c.Close()
		y.Produce(c, "orders", 0, 100, 120)
		h := v.AnyPoint()
		v.Must(y.Brokers[3].Start(t.Context()))
		v.WantRestored("orders", h.Point, v.Records("orders"))
		if at := v.Position("billing", "restored0"); h.Silent != 1 || at < 0 || at > 5 {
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
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("jobs", 1)
		s.Source.Produce(s.Source.Admin, "jobs", 0, 0, 2)
		s.Mirror("jobs")
		s.WantValues("jobs", brokertest.Numbers(0, 2))
		s.Call(mirrorcall.Call{Kind: mirrorcall.MigrateGroups,
			Commits: []mirrorsource.Group{{Name: "work", Commits: []mirrorsource.Commit{{Topic: "jobs", Offset: 60, Share: true}}}}})
		s.Target.SeekGroup("g", "jobs", 70)
		s.Target.StopAll()
		s.Target.StartAll()
		s.Source.Produce(s.Source.Admin, "jobs", 0, 2, 62)
		s.WantValues("jobs", brokertest.Numbers(0, 62))
		if isPromoted {
			if err := s.Promote(mirrorcall.Promotion{All: true, Force: true}); err != nil {
				t.Fatal(err)
			}
			<-time.After(5 * time.Second)
			if at := s.Target.Position("g", "jobs"); at != 62 {
				t.Errorf("the group that was further than the copy stands at %d", at)
			}
		}
		fixture.ShareClusterOf(s.Target).JoinConsumer("a").Gets(100, "60-61x1")
	})
}
