package brokers_test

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

	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/failbacksteps"
	"holdfast/internal/ops/mirrorstatus"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// failbackOf prepares a failback of `topics` with its own client of the source, as each run of the CLI command has.
func (s sites) failbackOf(topics string, opts ...kgo.Opt) failbacksteps.Failback {
	s.t.Helper()
	w := failbacksteps.Failback{Link: s.link(), Source: s.there.client(opts...)}
	s.t.Cleanup(w.Source.Close)
	var err error
	if w.Topics, err = cutover.ParseSelector(topics); err != nil {
		s.t.Fatal(err)
	}
	return w
}

func runFailback(ctx context.Context, w failbacksteps.Failback) (failbacksteps.Plan, error) {
	p, err := w.Plan(ctx)
	if err == nil {
		err = w.Execute(ctx, &p)
	}
	return p, err
}

func (s sites) wantFailback(w failbacksteps.Failback) failbacksteps.Plan {
	s.t.Helper()
	p, err := runFailback(s.t.Context(), w)
	if err != nil || !p.Returned {
		s.t.Fatalf("not moved back: %v, %v", p.Obstacles, err)
	}
	return p
}

// wantKept checks that the failback is refused with an obstacle of the given cause for the resource `place`.
func (s sites) wantKept(w failbacksteps.Failback, cause mirrorsource.Cause, place string) failbacksteps.Plan {
	s.t.Helper()
	p, err := runFailback(s.t.Context(), w)
	isWanted := func(o failback.Obstacle) bool { return o.Cause == cause && o.Resource == place }
	if err != nil || p.Returned || !slices.ContainsFunc(p.Obstacles, isWanted) {
		s.t.Fatalf("want a refusal for %q of %q: %v, %v", cause, place, p.Obstacles, err)
	}
	return p
}

func (s sites) abortFailback(w failbacksteps.Failback, force bool) {
	s.t.Helper()
	o, err := w.PlanAbort(s.t.Context(), force)
	if err == nil {
		err = w.Abort(s.t.Context(), &o)
	}
	if err != nil || !o.Open {
		s.t.Fatalf("not opened: %v", err)
	}
}

// promoteOnly waits until the selected mirrors have caught up, and promotes them.
func (s sites) promoteOnly(topics string) {
	s.t.Helper()
	chosen, err := cutover.ParseSelector(topics)
	if err != nil {
		s.t.Fatal(err)
	}
	s.wantPromoted(cutover.Promotion{Topics: chosen})
}

// startPromoted starts two clusters that both have ten records in "orders", and promotes the mirror. `settings` are
// topic settings.
func startPromoted(t *testing.T, here int, settings ...string) sites {
	s := startSites(t, here, 1)
	s.topic("orders", 1, settings...)
	s.there.writeKeyed("orders", 0, 10, 10)
	s.mirror("orders")
	s.promoteOnly("orders")
	return s
}

// writeKeyed writes the numbers [from, to), spread over `keys` keys, with incompressible values.
func (f *txnFlock) writeKeyed(topic string, from, to, keys int) {
	f.t.Helper()
	for n := from; n < to; n++ {
		random := rand.New(rand.NewPCG(uint64(n), 0))
		f.putRecord(&kgo.Record{Topic: topic, Key: fmt.Append(nil, "key-", n%keys),
			Value:   fmt.Append(nil, n, random.Uint64(), random.Uint64()),
			Headers: []kgo.RecordHeader{{Key: "n", Value: fmt.Append(nil, n)}, {Key: "null"}}})
	}
}

func (f *txnFlock) putRecord(r *kgo.Record) {
	f.t.Helper()
	if err := f.admin.ProduceSync(f.t.Context(), r).FirstErr(); err != nil {
		f.t.Fatal(err)
	}
}

func (f *txnFlock) setTopic(topic, key, value string) {
	f.t.Helper()
	answers, err := kadm.NewClient(f.admin).AlterTopicConfigs(f.t.Context(), []kadm.AlterConfig{{Name: key, Value: &value}}, topic)
	if err != nil || answers[0].Err != nil {
		f.t.Fatal(answers, err)
	}
	<-time.After(time.Second)
}

// wantSameRecords checks that both clusters have the same `count` records, ignoring their offsets.
func (s sites) wantSameRecords(topic string, count int) {
	s.t.Helper()
	here, there := s.here.records(topic), s.there.records(topic)
	isSame := func(a, b string) bool { return a[strings.Index(a, " "):] == b[strings.Index(b, " "):] }
	if _, end := s.there.ends(topic); !slices.EqualFunc(here, there, isSame) || len(here) != count || end != int64(count) {
		s.t.Fatalf("%s should have %d records, and ends at %d at the source. Here:\n%q\nthere:\n%q", topic, count, end, here, there)
	}
}

func (s sites) wantClosed(topic string) {
	s.t.Helper()
	c := s.here.client()
	defer c.Close()
	if err := c.ProduceSync(s.t.Context(), &kgo.Record{Topic: topic, Key: []byte("k")}).FirstErr(); !errors.Is(err, kerr.PolicyViolation) {
		s.t.Fatalf("a write to %s: %v", topic, err)
	}
}

func (s sites) wantLate(offsets int64) {
	s.t.Helper()
	<-time.After(35 * time.Second)
	if watch := s.status().Controller; watch == nil || watch.LateOffsets != offsets {
		s.t.Fatalf("want %d late offsets: %+v", offsets, watch)
	}
}

func (f *txnFlock) seekShare(group, topic string, at int64) {
	f.t.Helper()
	q := &kmsg.AlterShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: topic,
		Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: at}}}}}
	if answer := f.alterShareOffsets(q); answer.ErrorCode != 0 {
		f.t.Fatal(answer)
	}
}

// alterShareOffsets repeats the request until the group's coordinator is ready. The first request for a coordinator
// creates __consumer_offsets, and franz-go does not retry this kind of request while the broker opens that topic.
func (f *txnFlock) alterShareOffsets(q *kmsg.AlterShareGroupOffsetsRequest) (answer *kmsg.AlterShareGroupOffsetsResponse) {
	f.t.Helper()
	f.within(20*time.Second, "the group has a coordinator", func() bool {
		answer = request[*kmsg.AlterShareGroupOffsetsResponse](f.t, f.admin, q)
		return answer.ErrorCode != kerr.NotCoordinator.Code && answer.ErrorCode != kerr.CoordinatorLoadInProgress.Code
	})
	return answer
}

func (f *txnFlock) shareStart(group string) int64 {
	f.t.Helper()
	q := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}}
	answer, err := q.RequestWith(f.t.Context(), f.admin)
	if err != nil || len(answer.Groups[0].Topics) != 1 {
		f.t.Fatal(answer, err)
	}
	return answer.Groups[0].Topics[0].Partitions[0].StartOffset
}

func TestMoveBack_ReturnsCommittedRecordsAndGroups(t *testing.T) {
	inBothVersions(t, func(t *testing.T, version int) {
		s := startSites(t, 3, 1)
		s.here.version = version
		s.topic("input", 1)
		s.topic("orders", 1)
		s.write("input", 0, 20)
		s.write("orders", 0, 10)
		s.there.seek("writer", "input", 5)
		s.there.seek("rewound", "orders", 9)
		s.mirror("input", "orders")
		s.promoteOnly("orders")

		p := s.here.producer("writer")
		p.commit("first", "orders") // offset 10, and its marker
		p.open("aborted", "orders") // offset 12, and its marker
		p.mustEnd(kgo.TryAbort)
		// offsets 14 and 15
		s.here.writeKeyed("orders", 0, 2, 2)
		s.here.putRecord(&kgo.Record{Topic: "orders", Key: []byte{}, Timestamp: time.Now().Add(-time.Minute)}) // offset 16
		p.open("open", "orders")                                                                               // offset 17
		for group, at := range map[string]int64{"rewound": 4, "at-marker": 11, "at-record": 15, "at-end": 19} {
			s.here.seek(group, "orders", at)
		}
		s.here.seek("writer", "input", 17)
		s.here.seekShare("workers", "orders", 16)
		if _, err := kadm.NewClient(s.here.admin).UpdatePartitions(t.Context(), 2, "orders"); err != nil {
			t.Fatal(err)
		}
		s.here.admin.ForceMetadataRefresh()
		<-time.After(time.Second)
		s.here.putRecord(&kgo.Record{Topic: "orders", Partition: 1, Value: []byte("in a new partition")})

		var ended sync.WaitGroup
		ended.Go(func() {
			<-time.After(10 * time.Second)
			s.wantClosed("orders")
			if _, end := s.there.ends("orders"); end != 10 || s.here.trim("orders", 11) == nil {
				t.Errorf("while a transaction is open, the source ends at %d, or the topic can be trimmed", end)
			}
			p.mustEnd(kgo.TryCommit)
		})
		plan := s.wantFailback(s.failbackOf("orders"))
		ended.Wait()
		s.wantSameRecords("orders", 15)
		if got := plan.Topics[0]; got.Records != 6 || got.Partitions[1].SourceTo != 1 {
			t.Errorf("the result is %+v", got)
		}
		for group, want := range map[string]int64{"rewound": 4, "at-marker": 11, "at-record": 12, "at-end": 15} {
			if got := s.there.position(group, "orders"); got != want {
				t.Errorf("group %s is at %d, want %d", group, got, want)
			}
		}
		if writer, workers := s.there.position("writer", "input"), s.there.shareStart("workers"); writer != 17 || workers != 13 {
			t.Errorf("the writer is at %d of its input, and the share group at %d", writer, workers)
		}
		if err := errors.Join(p.BeginTransaction(), p.send("new", "orders")); !errors.Is(err, kerr.PolicyViolation) {
			t.Errorf("a new transaction: %v", err)
		}

		s.write("orders", 15, 18)
		s.there.seek("at-end", "orders", 18)
		if again := s.wantFailback(s.failbackOf("orders")); again.IsDue() || s.there.position("at-end", "orders") != 18 {
			t.Errorf("a second run has done something: %+v", again)
		}
		s.wantLate(0)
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
func (s sites) interrupt(n int) {
	s.t.Helper()
	ctx, cancel := context.WithCancel(s.t.Context())
	defer cancel()
	if p, err := runFailback(ctx, s.failbackOf("orders", atRequest(kmsg.Produce, n, cancel))); !errors.Is(err, context.Canceled) {
		s.t.Fatalf("the run was not interrupted: %v, %v", p.Obstacles, err)
	}
	<-time.After(time.Second)
}

// smallBatches makes a failback write about four records per batch.
var smallBatches = []string{"max.message.bytes", "900"}

func TestMoveBack_IsInterruptedAtEveryRequest(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startPromoted(t, 1, smallBatches...)
		s.here.writeKeyed("orders", 10, 50, 50)
		s.here.seek("billing", "orders", 33)
		for n, isBack := 1, false; !isBack; n++ {
			ctx, cancel := context.WithCancel(t.Context())
			w := s.failbackOf("orders", atRequest(-1, n, cancel))
			p, err := runFailback(ctx, w)
			if isBack = p.Returned; !isBack && ctx.Err() == nil {
				t.Fatalf("run %d: %v, %v", n, p.Obstacles, err)
			}
			if _, end := s.there.ends("orders"); end < 50 && s.there.position("billing", "orders") >= 0 {
				t.Fatalf("the group has moved, and the source ends at %d", end)
			}
			cancel()
			w.Source.Close()
		}
		s.wantSameRecords("orders", 50)
		if got := s.there.position("billing", "orders"); got != 33 {
			t.Errorf("the group is at %d", got)
		}
	})
}

// One failback run has compared the source's tail, and sleeps while a second run proceeds. Its late writes also
// stand for those of a run that was killed. No record may be duplicated.
func TestMoveBack_RunsOverlap(t *testing.T) {
	for _, lead := range []time.Duration{0, 20 * time.Millisecond, 4 * time.Second} {
		bubble(t, func(t *testing.T) {
			s := startPromoted(t, 1, smallBatches...)
			s.here.writeKeyed("orders", 10, 90, 90)
			s.interrupt(1)
			begin := make(chan struct{})
			var other sync.WaitGroup
			first := s.failbackOf("orders")
			other.Go(func() {
				<-begin
				s.wantFailback(first)
			})
			s.wantFailback(s.failbackOf("orders", atRequest(kmsg.Produce, 2, func() {
				close(begin)
				<-time.After(lead)
			})))
			other.Wait()
			s.wantSameRecords("orders", 90)
		})
	}
}

func TestMoveBack_RefusesBeforeItCloses(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startPromoted(t, 1)
		s.here.putRecord(&kgo.Record{Topic: "orders", Value: make([]byte, 5000), Timestamp: time.Now().Add(-2 * time.Hour)})
		s.here.writeKeyed("orders", 11, 20, 20)
		s.here.setTopic("orders", "compression.type", "uncompressed")
		w := s.failbackOf("orders")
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
			s.there.setTopic("orders", c.key, c.bad)
			s.wantKept(w, c.cause, "orders-0")
			s.there.setTopic("orders", c.key, c.good)
		}

		for _, side := range []*txnFlock{s.here, s.there} {
			member := side.member("billing", "orders")
			s.wantKept(w, mirrorsource.HasMembers, "group billing")
			member.Close()
		}
		s.here.seek("slow", "orders", 2)
		s.there.mustTrim("orders", 5)
		s.wantKept(w, failback.Unread, "group slow")
		s.here.seek("slow", "orders", 5)

		other := w
		other.Source = s.here.admin
		s.wantKept(other, mirrorsource.OtherCluster, "")
		other.Source, other.Groups = w.Source, []string{"misspelt"}
		s.wantKept(other, failback.GroupUnfit, "group misspelt")
		if p, err := w.Plan(t.Context()); err != nil || len(p.Obstacles) > 0 {
			t.Fatal(p.Obstacles, err)
		}

		s.here.mustTrim("orders", 11)
		s.wantKept(w, failback.Removed, "orders-0")
		s.write("orders", 10, 11)
		s.wantKept(w, failback.Written, "orders-0")
		if _, err := kadm.NewClient(s.there.admin).DeleteTopic(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		s.topic("orders", 1)
		s.wantKept(w, mirrorsource.Recreated, "orders")
		s.wantNextOffset("orders", 20)
	})
}

var compactsSoon = []string{"cleanup.policy", "compact", "segment.ms", "1000", "min.cleanable.dirty.ratio", "0.01"}

// awaitFewer waits until compaction leaves fewer than `below` records in the topic.
func (f *txnFlock) awaitFewer(topic string, below int) {
	f.t.Helper()
	f.within(5*time.Minute, topic+" is compacted", func() bool { return len(f.records(topic)) < below })
}

// startCompacted promotes a compacted topic with ten keys, and waits until compaction has left these records:
// eight from the source, a tombstone for key-9, and the offsets 19, 20 and 21 for the keys 0 and 1.
func startCompacted(t *testing.T, settings ...string) sites {
	s := startPromoted(t, 1, slices.Concat(compactsSoon, settings)...)
	s.here.putRecord(&kgo.Record{Topic: "orders", Key: []byte("key-9")})
	s.here.writeKeyed("orders", 11, 21, 2)
	<-time.After(5 * time.Second)
	s.here.writeKeyed("orders", 21, 22, 2)
	s.here.awaitFewer("orders", 12)
	return s
}

func TestMoveBack_ReturnsWhatSurvivesCompaction(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startCompacted(t)
		s.there.setTopic("orders", "min.compaction.lag.ms", "86400000")
		s.here.seek("billing", "orders", 15)
		if w := s.link().FailbackWindow(t.Context(), s.status()); len(w.EndsWhen) != 1 || len(w.Ended)+len(w.Unknown) > 0 {
			t.Errorf("the status says %+v", w)
		}
		plan := s.wantFailback(s.failbackOf("orders"))
		here, there := s.here.records("orders"), s.there.records("orders")
		isSame := func(a, b string) bool { return a[strings.Index(a, " "):] == b[strings.Index(b, " "):] }
		if n := plan.Topics[0].Records; n > 4 || !plan.Topics[0].Compacted || !slices.EqualFunc(here[7:], there[10:], isSame) {
			t.Errorf("%d records went back. Here:\n%q\nthere:\n%q", n, here, there)
		}
		if got := s.there.position("billing", "orders"); got != 11 {
			t.Errorf("the group is at %d, and should be just after the tombstone", got)
		}
		s.wantLate(0)
	})
}

func TestMoveBack_RefusesOnceATombstoneIsRemoved(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startCompacted(t, "delete.retention.ms", "60000")
		s.here.within(10*time.Minute, "the status says that the failback has ended", func() bool {
			return len(s.link().FailbackWindow(t.Context(), s.status()).Ended) == 1
		})
		s.wantKept(s.failbackOf("orders"), failback.Removed, "orders-0")
	})
}

func TestMoveBack_RefusesWhatIsCompactedAfterAPartialReturn(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startPromoted(t, 1, slices.Concat(compactsSoon, smallBatches, []string{"min.compaction.lag.ms", "86400000"})...)
		s.here.writeKeyed("orders", 10, 50, 3)
		s.interrupt(2)
		s.abortFailback(s.failbackOf("orders"), false)
		s.here.setTopic("orders", "min.compaction.lag.ms", "0")
		<-time.After(5 * time.Second)
		s.here.writeKeyed("orders", 50, 51, 3)
		s.here.awaitFewer("orders", 20)
		s.wantKept(s.failbackOf("orders"), failback.Recompacted, "orders-0")
	})
}

func TestMoveBack_HoldsHereWhileTheSourceCompacts(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startPromoted(t, 1, append(smallBatches, "cleanup.policy", "compact", "min.compaction.lag.ms", "600000", "segment.ms", "1000",
			"min.cleanable.dirty.ratio", "0.01")...)
		s.here.writeKeyed("orders", 10, 50, 3)
		s.here.seek("billing", "orders", 12)
		s.interrupt(3)
		<-time.After(5 * time.Second)
		s.interrupt(1)
		s.there.setTopic("orders", "min.compaction.lag.ms", "0")
		s.here.setTopic("orders", "min.compaction.lag.ms", "0")
		s.here.setTopic("orders", "cleanup.policy", "compact,delete")
		s.here.setTopic("orders", "retention.ms", "1000")
		s.here.setTopic("orders", "retention.bytes", "1")
		s.there.awaitFewer("orders", 18)
		<-time.After(15 * time.Minute)
		if troubles := mirrorstatus.Summarize(s.status()).Problems; len(troubles) != 1 || troubles[0].Cause != mirrorstatus.Closed {
			t.Errorf("the troubles are %v", troubles)
		}
		want := s.here.records("orders")
		s.wantFailback(s.failbackOf("orders"))
		got := s.there.records("orders")
		if len(want) != 50 || !slices.Equal(got[len(got)-3:], want[47:]) || s.there.position("billing", "orders") != 12 {
			t.Errorf("here:\n%q\nthere:\n%q", want, got)
		}
		s.here.within(30*time.Minute, "retention goes on", func() bool { return len(s.here.records("orders")) < 50 })
	})
}

func TestMoveBack_IsGivenUpAndTriedAgain(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startPromoted(t, 3, smallBatches...)
		s.here.producer("writer").commit("first", "orders")
		s.here.writeKeyed("orders", 11, 40, 40)
		s.interrupt(2)
		s.here.stopAll()
		s.here.startAll()
		s.wantClosed("orders")
		s.abortFailback(s.failbackOf("orders"), false)
		s.wantNextOffset("orders", 41)
		s.wantLate(0)

		s.wantFailback(s.failbackOf("orders"))
		s.wantSameRecords("orders", 41)
		if _, err := s.failbackOf("orders").PlanAbort(t.Context(), false); err == nil {
			t.Fatal("a topic that has gone back is opened without force")
		}
		s.write("orders", 41, 44)
		s.abortFailback(s.failbackOf("orders"), true)
		s.wantNextOffset("orders", 42)
		s.wantLate(3)
	})
}

func TestMoveBack_StopsAtAStrangersWrite(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startPromoted(t, 1, smallBatches...)
		s.here.writeKeyed("orders", 10, 50, 50)
		s.here.seek("billing", "orders", 45)
		w := s.failbackOf("orders", atRequest(kmsg.Produce, 2, func() {
			<-time.After(time.Second)
			s.write("orders", 0, 1)
		}))
		if p := s.wantKept(w, failback.Written, "orders-0"); !p.Closed || s.there.position("billing", "orders") >= 0 {
			t.Errorf("the topic is open, or the group has moved: %+v", p)
		}
		s.abortFailback(w, false)
		s.wantNextOffset("orders", 50)
		if phase := s.mirrorOf("orders").Failback.Phase; phase != mirrorcall.Reopened {
			t.Errorf("the phase is %q", phase)
		}
	})
}

func TestMoveBack_ReturnedRecordsAreNeverSavedHere(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startPromoted(t, 1, smallBatches...)
		s.here.producer("writer").commit("its marker moves the offsets", "orders")
		s.here.writeKeyed("orders", 11, 50, 50)
		s.interrupt(2)
		s.write("orders", 0, 1)
		blind := s.failbackOf("orders")
		blind.Source = nil
		s.abortFailback(blind, false)
		_, end := s.there.ends("orders")
		s.wantLate(end - 10)
		s.save()
		if got := s.here.records("orders"); len(got) != 51 {
			t.Errorf("want one saved record, at the end:\n%q", got)
		}
	})
}

func TestMoveBack_IsGivenUpWithANewPartition(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startPromoted(t, 1)
		if _, err := kadm.NewClient(s.here.admin).UpdatePartitions(t.Context(), 2, "orders"); err != nil {
			t.Fatal(err)
		}
		p := s.here.producer("writer")
		for range 3 {
			if err := errors.Join(p.BeginTransaction(), p.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: 1}).FirstErr(),
				p.end(kgo.TryCommit)); err != nil {
				t.Fatal(err)
			}
			<-time.After(time.Second)
		}
		s.interrupt(1)
		s.abortFailback(s.failbackOf("orders"), false)
		s.wantLate(0)
	})
}

func TestMoveBack_OutlastsLeadersOnBothSides(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 3, 3)
		s.topic("orders", 1, smallBatches...)
		s.there.writeKeyed("orders", 0, 10, 10)
		s.mirror("orders")
		s.promoteOnly("orders")
		s.here.writeKeyed("orders", 10, 90, 90)
		var stops sync.WaitGroup
		leaders := []*box{s.here.leader(s.here.admin, "orders", 0), s.there.leader(s.there.admin, "orders", 0)}
		s.wantFailback(s.failbackOf("orders", atRequest(kmsg.Produce, 5, func() {
			for _, b := range leaders {
				stops.Go(func() { b.kill(1) })
			}
		})))
		stops.Wait()
		s.wantSameRecords("orders", 90)
	})
}

// A producer retries a batch whose response was lost, after a failback has closed the topic. The retry must succeed
// as a duplicate, or the producer would write the batch again at the source.
func TestMoveBack_AClosedTopicKnowsItsLastBatches(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startPromoted(t, 1)
		given, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(t.Context(), s.here.admin)
		if err != nil {
			t.Fatal(err)
		}
		send := func(sequence kafka.Sequence) error {
			by := &record.Producer{ID: kafka.ProducerID(given.ProducerID), BaseSequence: sequence}
			b := record.NewBuilder(record.Options{Producer: by})
			b.Append(kafka.Timestamp(time.Now().UnixMilli()), nil, []byte("once"))
			batch, err := b.Build(nil)
			q := &kmsg.ProduceRequest{Topics: []kmsg.ProduceRequestTopic{{Topic: "orders", TopicID: s.mirrorOf("orders").ID,
				Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}}
			answer, unsent := q.RequestWith(t.Context(), s.here.admin)
			if err := errors.Join(err, unsent); err != nil {
				t.Fatal(err)
			}
			return kerr.ErrorForCode(answer.Topics[0].Partitions[0].ErrorCode)
		}
		first := send(0)
		s.wantFailback(s.failbackOf("orders"))
		if again, next := send(0), send(1); first != nil || again != nil || !errors.Is(next, kerr.PolicyViolation) {
			t.Errorf("the batch: %v; again: %v; the next: %v", first, again, next)
		}
	})
}

func TestMoveBack_GivesUpOnAnOpenTransaction(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startPromoted(t, 1)
		s.here.producer("writer", kgo.TransactionTimeout(10*time.Minute)).open("open", "orders")
		s.here.writeKeyed("orders", 10, 12, 12)
		if p := s.wantKept(s.failbackOf("orders"), failback.Undecided, ""); !p.Closed ||
			!strings.Contains(p.Obstacles[0].Text, "orders-0") {
			t.Errorf("the plan is %+v", p)
		}
		<-time.After(10 * time.Minute)
		s.wantFailback(s.failbackOf("orders"))
		s.wantSameRecords("orders", 12)
	})
}
