package mirrors_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/ops/failbacksteps"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// WantRemovalRefused checks that the failback is refused with an obstacle of the given cause for the resource `place`.
func wantKept(s fixture.Sites, w failbacksteps.Failback, cause mirrorsource.Cause, place string) failbacksteps.Plan {
	s.T.Helper()
	p, err := fixture.RunFailback(s.T.Context(), w)
	isWanted := func(o failback.Obstacle) bool { return o.Cause == cause && o.Resource == place }
	if err != nil || p.Returned || !slices.ContainsFunc(p.Obstacles, isWanted) {
		s.T.Fatalf("want a refusal for %q of %q: %v, %v", cause, place, p.Obstacles, err)
	}
	return p
}

func abortFailback(s fixture.Sites, w failbacksteps.Failback, force bool) {
	s.T.Helper()
	o, err := w.PlanAbort(s.T.Context(), force)
	if err == nil {
		err = w.Abort(s.T.Context(), &o)
	}
	if err != nil || !o.Open {
		s.T.Fatalf("not opened: %v", err)
	}
}

// startPromoted starts two clusters that both have ten records in "orders", and promotes the mirror. `settings` are
// topic settings.
func startPromoted(t *testing.T, here int, settings ...string) fixture.Sites {
	s := fixture.StartSites(t, here, 1)
	s.Topic("orders", 1, settings...)
	writeKeyed(s.Source, "orders", 0, 10, 10)
	s.Mirror("orders")
	s.PromoteOnly("orders")
	return s
}

// writeKeyed writes the numbers [from, to), spread over `keys` keys, with incompressible values.
func writeKeyed(f *fixture.TxnCluster, topic string, from, to, keys int) {
	f.T.Helper()
	for n := from; n < to; n++ {
		random := rand.New(rand.NewPCG(uint64(n), 0))
		f.PutRecord(&kgo.Record{Topic: topic, Key: fmt.Append(nil, "key-", n%keys),
			Value:   fmt.Append(nil, n, random.Uint64(), random.Uint64()),
			Headers: []kgo.RecordHeader{{Key: "n", Value: fmt.Append(nil, n)}, {Key: "null"}}})
	}
}

// wantSameRecords checks that both clusters have the same `count` records, ignoring their offsets.
func wantSameRecords(s fixture.Sites, topic string, count int) {
	s.T.Helper()
	here, there := s.Target.Records(topic), s.Source.Records(topic)
	isSame := func(a, b string) bool { return a[strings.Index(a, " "):] == b[strings.Index(b, " "):] }
	if _, end := s.Source.Ends(topic); !slices.EqualFunc(here, there, isSame) || len(here) != count || end != int64(count) {
		s.T.Fatalf("%s should have %d records, and ends at %d at the source. Here:\n%q\nthere:\n%q", topic, count, end, here, there)
	}
}

func wantClosed(s fixture.Sites, topic string) {
	s.T.Helper()
	c := s.Target.Client()
	defer c.Close()
	if err := c.ProduceSync(s.T.Context(), &kgo.Record{Topic: topic, Key: []byte("k")}).FirstErr(); !errors.Is(err, kerr.PolicyViolation) {
		s.T.Fatalf("a write to %s: %v", topic, err)
	}
}

func wantLate(s fixture.Sites, offsets int64) {
	s.T.Helper()
	<-time.After(35 * time.Second)
	if watch := s.Status().Controller; watch == nil || watch.LateOffsets != offsets {
		s.T.Fatalf("want %d late offsets: %+v", offsets, watch)
	}
}

func seekShare(f *fixture.TxnCluster, group, topic string, at int64) {
	f.T.Helper()
	q := &kmsg.AlterShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: topic,
		Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: at}}}}}
	if answer := f.AlterShareOffsets(q); answer.ErrorCode != 0 {
		f.T.Fatal(answer)
	}
}

func shareStart(f *fixture.TxnCluster, group string) int64 {
	f.T.Helper()
	q := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}}
	answer, err := q.RequestWith(f.T.Context(), f.Admin)
	if err != nil || len(answer.Groups[0].Topics) != 1 {
		f.T.Fatal(answer, err)
	}
	return answer.Groups[0].Topics[0].Partitions[0].StartOffset
}

func TestMoveBack_ReturnsCommittedRecordsAndGroups(t *testing.T) {
	fixture.InBothVersions(t, func(t *testing.T, version int) {
		s := fixture.StartSites(t, 3, 1)
		s.Target.Version = version
		s.Topic("input", 1)
		s.Topic("orders", 1)
		s.Write("input", 0, 20)
		s.Write("orders", 0, 10)
		s.Source.SeekGroup("writer", "input", 5)
		s.Source.SeekGroup("rewound", "orders", 9)
		s.Mirror("input", "orders")
		s.PromoteOnly("orders")

		p := s.Target.Producer("writer")
		p.Commit("first", "orders") // offset 10, and its marker
		p.Open("aborted", "orders") // offset 12, and its marker
		p.MustEnd(kgo.TryAbort)
		// offsets 14 and 15
		writeKeyed(s.Target, "orders", 0, 2, 2)
		s.Target.PutRecord(&kgo.Record{Topic: "orders", Key: []byte{}, Timestamp: time.Now().Add(-time.Minute)}) // offset 16
		p.Open("open", "orders")                                                                                 // offset 17
		for group, at := range map[string]int64{"rewound": 4, "at-marker": 11, "at-record": 15, "at-end": 19} {
			s.Target.SeekGroup(group, "orders", at)
		}
		s.Target.SeekGroup("writer", "input", 17)
		seekShare(s.Target, "workers", "orders", 16)
		if _, err := kadm.NewClient(s.Target.Admin).UpdatePartitions(t.Context(), 2, "orders"); err != nil {
			t.Fatal(err)
		}
		s.Target.Admin.ForceMetadataRefresh()
		<-time.After(time.Second)
		s.Target.PutRecord(&kgo.Record{Topic: "orders", Partition: 1, Value: []byte("in a new partition")})

		var ended sync.WaitGroup
		ended.Go(func() {
			<-time.After(10 * time.Second)
			wantClosed(s, "orders")
			if _, end := s.Source.Ends("orders"); end != 10 || s.Target.Trim("orders", 11) == nil {
				t.Errorf("while a transaction is open, the source ends at %d, or the topic can be trimmed", end)
			}
			p.MustEnd(kgo.TryCommit)
		})
		plan := s.WantFailback(s.FailbackOf("orders"))
		ended.Wait()
		wantSameRecords(s, "orders", 15)
		if got := plan.Topics[0]; got.Records != 6 || got.Partitions[1].SourceTo != 1 {
			t.Errorf("the result is %+v", got)
		}
		for group, want := range map[string]int64{"rewound": 4, "at-marker": 11, "at-record": 12, "at-end": 15} {
			if got := s.Source.Position(group, "orders"); got != want {
				t.Errorf("group %s is at %d, want %d", group, got, want)
			}
		}
		if writer, workers := s.Source.Position("writer", "input"), shareStart(s.Source, "workers"); writer != 17 || workers != 13 {
			t.Errorf("the writer is at %d of its input, and the share group at %d", writer, workers)
		}
		if err := errors.Join(p.BeginTransaction(), p.Send("new", "orders")); !errors.Is(err, kerr.PolicyViolation) {
			t.Errorf("a new transaction: %v", err)
		}

		s.Write("orders", 15, 18)
		s.Source.SeekGroup("at-end", "orders", 18)
		if again := s.WantFailback(s.FailbackOf("orders")); again.IsDue() || s.Source.Position("at-end", "orders") != 18 {
			t.Errorf("a second run has done something: %+v", again)
		}
		wantLate(s, 0)
	})
}

// requestHook is a client hook that calls `stop` after the client has sent a given number of requests with the API
// key `key`.
type requestHook struct {
	key  kmsg.Key // -1 matches any request
	left atomic.Int64
	stop func()
}

func atRequest(key kmsg.Key, after int, stop func()) kgo.Opt {
	h := &requestHook{key: key, stop: stop}
	h.left.Store(int64(after))
	return kgo.WithHooks(h)
}

func (h *requestHook) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if (h.key < 0 || h.key == kmsg.Key(key)) && h.left.Add(-1) == 0 {
		h.stop()
	}
}

// interrupt runs a failback, and cancels it just after its n-th produce request is sent.
func interrupt(s fixture.Sites, n int) {
	s.T.Helper()
	ctx, cancel := context.WithCancel(s.T.Context())
	defer cancel()
	if p, err := fixture.RunFailback(ctx, s.FailbackOf("orders", atRequest(kmsg.Produce, n, cancel))); !errors.Is(err, context.Canceled) {
		s.T.Fatalf("the run was not interrupted: %v, %v", p.Obstacles, err)
	}
	<-time.After(time.Second)
}

// smallBatches makes a failback write about four records per batch.
var smallBatches = []string{"max.message.bytes", "900"}

func TestMoveBack_IsInterruptedAtEveryRequest(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startPromoted(t, 1, smallBatches...)
		writeKeyed(s.Target, "orders", 10, 50, 50)
		s.Target.SeekGroup("billing", "orders", 33)
		for n, isBack := 1, false; !isBack; n++ {
			ctx, cancel := context.WithCancel(t.Context())
			w := s.FailbackOf("orders", atRequest(-1, n, cancel))
			p, err := fixture.RunFailback(ctx, w)
			if isBack = p.Returned; !isBack && ctx.Err() == nil {
				t.Fatalf("run %d: %v, %v", n, p.Obstacles, err)
			}
			if _, end := s.Source.Ends("orders"); end < 50 && s.Source.Position("billing", "orders") >= 0 {
				t.Fatalf("the group has moved, and the source ends at %d", end)
			}
			cancel()
			w.Source.Close()
		}
		wantSameRecords(s, "orders", 50)
		if got := s.Source.Position("billing", "orders"); got != 33 {
			t.Errorf("the group is at %d", got)
		}
	})
}

// One failback run has compared the source's tail, and sleeps while a second run proceeds. Its late writes also
// stand for those of a run that was killed. No record may be duplicated.
func TestMoveBack_RunsOverlap(t *testing.T) {
	for _, lead := range []time.Duration{0, 20 * time.Millisecond, 4 * time.Second} {
		brokertest.Bubble(t, func(t *testing.T) {
			s := startPromoted(t, 1, smallBatches...)
			writeKeyed(s.Target, "orders", 10, 90, 90)
			interrupt(s, 1)
			begin := make(chan struct{})
			var other sync.WaitGroup
			first := s.FailbackOf("orders")
			other.Go(func() {
				<-begin
				s.WantFailback(first)
			})
			s.WantFailback(s.FailbackOf("orders", atRequest(kmsg.Produce, 2, func() {
				close(begin)
				<-time.After(lead)
			})))
			other.Wait()
			wantSameRecords(s, "orders", 90)
		})
	}
}

func TestMoveBack_RefusesBeforeItCloses(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startPromoted(t, 1)
		s.Target.PutRecord(&kgo.Record{Topic: "orders", Value: make([]byte, 5000), Timestamp: time.Now().Add(-2 * time.Hour)})
		writeKeyed(s.Target, "orders", 11, 20, 20)
		s.Target.SetTopic("orders", "compression.type", "uncompressed")
		w := s.FailbackOf("orders")
		for _, c := range []struct {
			key, bad, good string
			cause          mirrorsource.Cause
		}{
			{"retention.ms", "7300000", "-1", failback.Expires},
			{"retention.bytes", "100", "-1", failback.Expires},
			{"message.timestamp.type", "LogAppendTime", "CreateTime", failback.Unfit},
			{"message.timestamp.before.max.ms", "3600000", "86400000", failback.Unfit},
			{"max.message.bytes", "100", "3000", failback.Unfit},
			{"compression.type", "uncompressed", "producer", failback.Unfit}, // the large record fits only when compressed
			{"cleanup.policy", "compact", "delete", failback.Unfit},
		} {
			s.Source.SetTopic("orders", c.key, c.bad)
			wantKept(s, w, c.cause, "orders-0")
			s.Source.SetTopic("orders", c.key, c.good)
		}

		for _, side := range []*fixture.TxnCluster{s.Target, s.Source} {
			member := joinGroup(side, "billing", "orders")
			wantKept(s, w, mirrorsource.HasMembers, "group billing")
			member.Close()
		}
		s.Target.SeekGroup("slow", "orders", 2)
		s.Source.MustTrim("orders", 5)
		wantKept(s, w, failback.Unread, "group slow")
		s.Target.SeekGroup("slow", "orders", 5)

		other := w
		other.Source = s.Target.Admin
		wantKept(s, other, mirrorsource.OtherCluster, "")
		other.Source, other.Groups = w.Source, []string{"misspelt"}
		wantKept(s, other, failback.GroupUnfit, "group misspelt")
		if p, err := w.Plan(t.Context()); err != nil || len(p.Obstacles) > 0 {
			t.Fatal(p.Obstacles, err)
		}

		s.Target.MustTrim("orders", 11)
		wantKept(s, w, failback.Removed, "orders-0")
		s.Write("orders", 10, 11)
		wantKept(s, w, failback.Written, "orders-0")
		if _, err := kadm.NewClient(s.Source.Admin).DeleteTopic(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		s.Topic("orders", 1)
		wantKept(s, w, mirrorsource.Recreated, "orders")
		wantNextOffset(s, "orders", 20)
	})
}

var compactsSoon = []string{"cleanup.policy", "compact", "segment.ms", "1000", "min.cleanable.dirty.ratio", "0.01"}

// awaitFewer waits until compaction leaves fewer than `below` records in the topic.
func awaitFewer(f *fixture.TxnCluster, topic string, below int) {
	f.T.Helper()
	polling.Within(5*time.Minute).Until(f.T, topic+" is compacted", func() bool { return len(f.Records(topic)) < below })
}

// startCompacted promotes a compacted topic with ten keys, and waits until compaction has left these records:
// eight from the source, a tombstone for key-9, and the offsets 19, 20 and 21 for the keys 0 and 1.
func startCompacted(t *testing.T, settings ...string) fixture.Sites {
	s := startPromoted(t, 1, slices.Concat(compactsSoon, settings)...)
	s.Target.PutRecord(&kgo.Record{Topic: "orders", Key: []byte("key-9")})
	writeKeyed(s.Target, "orders", 11, 21, 2)
	<-time.After(5 * time.Second)
	writeKeyed(s.Target, "orders", 21, 22, 2)
	awaitFewer(s.Target, "orders", 12)
	return s
}

func TestMoveBack_ReturnsWhatSurvivesCompaction(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startCompacted(t)
		s.Source.SetTopic("orders", "min.compaction.lag.ms", "86400000")
		s.Target.SeekGroup("billing", "orders", 15)
		if w := s.Link().FailbackWindow(t.Context(), s.Status()); len(w.EndsWhen) != 1 || len(w.Ended)+len(w.Unknown) > 0 {
			t.Errorf("the status says %+v", w)
		}
		plan := s.WantFailback(s.FailbackOf("orders"))
		here, there := s.Target.Records("orders"), s.Source.Records("orders")
		isSame := func(a, b string) bool { return a[strings.Index(a, " "):] == b[strings.Index(b, " "):] }
		if n := plan.Topics[0].Records; n > 4 || !plan.Topics[0].Compacted || !slices.EqualFunc(here[7:], there[10:], isSame) {
			t.Errorf("%d records went back. Here:\n%q\nthere:\n%q", n, here, there)
		}
		if got := s.Source.Position("billing", "orders"); got != 11 {
			t.Errorf("the group is at %d, and should be just after the tombstone", got)
		}
		wantLate(s, 0)
	})
}

func TestMoveBack_RefusesOnceATombstoneIsRemoved(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startCompacted(t, "delete.retention.ms", "60000")
		polling.Within(10*time.Minute).Until(s.T, "the status says that the failback has ended", func() bool {
			return len(s.Link().FailbackWindow(t.Context(), s.Status()).Ended) == 1
		})
		wantKept(s, s.FailbackOf("orders"), failback.Removed, "orders-0")
	})
}

func TestMoveBack_RefusesWhatIsCompactedAfterAPartialReturn(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startPromoted(t, 1, slices.Concat(compactsSoon, smallBatches, []string{"min.compaction.lag.ms", "86400000"})...)
		writeKeyed(s.Target, "orders", 10, 50, 3)
		interrupt(s, 2)
		abortFailback(s, s.FailbackOf("orders"), false)
		s.Target.SetTopic("orders", "min.compaction.lag.ms", "0")
		<-time.After(5 * time.Second)
		writeKeyed(s.Target, "orders", 50, 51, 3)
		awaitFewer(s.Target, "orders", 20)
		wantKept(s, s.FailbackOf("orders"), failback.Recompacted, "orders-0")
	})
}

func TestMoveBack_HoldsHereWhileTheSourceCompacts(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startPromoted(t, 1, append(smallBatches, "cleanup.policy", "compact", "min.compaction.lag.ms", "600000", "segment.ms", "1000",
			"min.cleanable.dirty.ratio", "0.01")...)
		writeKeyed(s.Target, "orders", 10, 50, 3)
		s.Target.SeekGroup("billing", "orders", 12)
		interrupt(s, 3)
		<-time.After(5 * time.Second)
		interrupt(s, 1)
		s.Source.SetTopic("orders", "min.compaction.lag.ms", "0")
		s.Target.SetTopic("orders", "min.compaction.lag.ms", "0")
		s.Target.SetTopic("orders", "cleanup.policy", "compact,delete")
		s.Target.SetTopic("orders", "retention.ms", "1000")
		s.Target.SetTopic("orders", "retention.bytes", "1")
		awaitFewer(s.Source, "orders", 18)
		<-time.After(15 * time.Minute)
		if troubles := mirrorstatus.Summarize(s.Status()).Problems; len(troubles) != 1 || troubles[0].Kind != finding.FailbackUnfinished {
			t.Errorf("the troubles are %v", troubles)
		}
		want := s.Target.Records("orders")
		s.WantFailback(s.FailbackOf("orders"))
		got := s.Source.Records("orders")
		if len(want) != 50 || !slices.Equal(got[len(got)-3:], want[47:]) || s.Source.Position("billing", "orders") != 12 {
			t.Errorf("here:\n%q\nthere:\n%q", want, got)
		}
		polling.Within(30*time.Minute).Until(s.T, "retention goes on", func() bool { return len(s.Target.Records("orders")) < 50 })
	})
}

func TestMoveBack_IsGivenUpAndTriedAgain(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startPromoted(t, 3, smallBatches...)
		s.Target.Producer("writer").Commit("first", "orders")
		writeKeyed(s.Target, "orders", 11, 40, 40)
		interrupt(s, 2)
		s.Target.StopAll()
		s.Target.StartAll()
		wantClosed(s, "orders")
		abortFailback(s, s.FailbackOf("orders"), false)
		wantNextOffset(s, "orders", 41)
		wantLate(s, 0)

		s.WantFailback(s.FailbackOf("orders"))
		wantSameRecords(s, "orders", 41)
		if _, err := s.FailbackOf("orders").PlanAbort(t.Context(), false); err == nil {
			t.Fatal("a topic that has gone back is opened without force")
		}
		s.Write("orders", 41, 44)
		abortFailback(s, s.FailbackOf("orders"), true)
		wantNextOffset(s, "orders", 42)
		wantLate(s, 3)
	})
}

func TestMoveBack_StopsAtAStrangersWrite(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startPromoted(t, 1, smallBatches...)
		writeKeyed(s.Target, "orders", 10, 50, 50)
		s.Target.SeekGroup("billing", "orders", 45)
		w := s.FailbackOf("orders", atRequest(kmsg.Produce, 2, func() {
			<-time.After(time.Second)
			s.Write("orders", 0, 1)
		}))
		if p := wantKept(s, w, failback.Written, "orders-0"); !p.Closed || s.Source.Position("billing", "orders") >= 0 {
			t.Errorf("the topic is open, or the group has moved: %+v", p)
		}
		abortFailback(s, w, false)
		wantNextOffset(s, "orders", 50)
		if phase := s.MirrorOf("orders").Failback.Phase; phase != mirrorcall.Reopened {
			t.Errorf("the phase is %q", phase)
		}
	})
}

func TestMoveBack_ReturnedRecordsAreNeverSavedHere(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startPromoted(t, 1, smallBatches...)
		s.Target.Producer("writer").Commit("its marker moves the offsets", "orders")
		writeKeyed(s.Target, "orders", 11, 50, 50)
		interrupt(s, 2)
		s.Write("orders", 0, 1)
		blind := s.FailbackOf("orders")
		blind.Source = nil
		abortFailback(s, blind, false)
		_, end := s.Source.Ends("orders")
		wantLate(s, end-10)
		s.Save()
		if got := s.Target.Records("orders"); len(got) != 51 {
			t.Errorf("want one saved record, at the end:\n%q", got)
		}
	})
}

func TestMoveBack_IsGivenUpWithANewPartition(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startPromoted(t, 1)
		if _, err := kadm.NewClient(s.Target.Admin).UpdatePartitions(t.Context(), 2, "orders"); err != nil {
			t.Fatal(err)
		}
		p := s.Target.Producer("writer")
		for range 3 {
			if err := errors.Join(p.BeginTransaction(), p.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: 1}).FirstErr(),
				p.End(kgo.TryCommit)); err != nil {
				t.Fatal(err)
			}
			<-time.After(time.Second)
		}
		interrupt(s, 1)
		abortFailback(s, s.FailbackOf("orders"), false)
		wantLate(s, 0)
	})
}

func TestMoveBack_OutlastsLeadersOnBothSides(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 3, 3)
		s.Topic("orders", 1, smallBatches...)
		writeKeyed(s.Source, "orders", 0, 10, 10)
		s.Mirror("orders")
		s.PromoteOnly("orders")
		writeKeyed(s.Target, "orders", 10, 90, 90)
		var stops sync.WaitGroup
		leaders := []*brokertest.Broker{s.Target.Leader(s.Target.Admin, "orders", 0), s.Source.Leader(s.Source.Admin, "orders", 0)}
		s.WantFailback(s.FailbackOf("orders", atRequest(kmsg.Produce, 5, func() {
			for _, b := range leaders {
				stops.Go(func() { b.Kill(1) })
			}
		})))
		stops.Wait()
		wantSameRecords(s, "orders", 90)
	})
}

// A producer retries a batch whose response was lost, after a failback has closed the topic. The retry must succeed
// as a duplicate, or the producer would write the batch again at the source.
func TestMoveBack_AClosedTopicKnowsItsLastBatches(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startPromoted(t, 1)
		given, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(t.Context(), s.Target.Admin)
		if err != nil {
			t.Fatal(err)
		}
		send := func(sequence kafka.Sequence) error {
			by := &record.Producer{ID: kafka.ProducerID(given.ProducerID), BaseSequence: sequence}
			b := record.NewBuilder(record.Options{Producer: by})
			b.Append(kafka.Timestamp(time.Now().UnixMilli()), nil, []byte("once"))
			batch, err := b.Build(nil)
			q := &kmsg.ProduceRequest{Topics: []kmsg.ProduceRequestTopic{{Topic: "orders", TopicID: s.MirrorOf("orders").ID,
				Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}}
			answer, unsent := q.RequestWith(t.Context(), s.Target.Admin)
			if err := errors.Join(err, unsent); err != nil {
				t.Fatal(err)
			}
			return kerr.ErrorForCode(answer.Topics[0].Partitions[0].ErrorCode)
		}
		first := send(0)
		s.WantFailback(s.FailbackOf("orders"))
		if again, next := send(0), send(1); first != nil || again != nil || !errors.Is(next, kerr.PolicyViolation) {
			t.Errorf("the batch: %v; again: %v; the next: %v", first, again, next)
		}
	})
}

func TestMoveBack_GivesUpOnAnOpenTransaction(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startPromoted(t, 1)
		s.Target.Producer("writer", kgo.TransactionTimeout(10*time.Minute)).Open("open", "orders")
		writeKeyed(s.Target, "orders", 10, 12, 12)
		if p := wantKept(s, s.FailbackOf("orders"), failback.Undecided, ""); !p.Closed ||
			!strings.Contains(p.Obstacles[0].Text, "orders-0") {
			t.Errorf("the plan is %+v", p)
		}
		<-time.After(10 * time.Minute)
		s.WantFailback(s.FailbackOf("orders"))
		wantSameRecords(s, "orders", 12)
	})
}
