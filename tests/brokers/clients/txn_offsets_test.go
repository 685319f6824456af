package clients_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// offsetWriter sends each request of a transaction by hand, so that a test can act between the requests.
type offsetWriter struct {
	f     *fixture.TxnCluster
	c     *kgo.Client
	id    int64
	epoch int16
	// bulk is the number of extra 4 KB records that each offset commit writes for the same key.
	bulk int
}

func newOffsetWriter(f *fixture.TxnCluster) *offsetWriter {
	f.T.Helper()
	var opts []kgo.Opt
	if f.Version == 1 {
		opts = append(opts, kgo.MaxVersions(kversion.V3_6_0()))
	}
	w := &offsetWriter{f: f, c: f.Client(opts...)}
	f.T.Cleanup(w.c.Close)
	q := kmsg.NewPtrInitProducerIDRequest()
	q.TransactionalID, q.TransactionTimeoutMillis = kmsg.StringPtr("offsets"), 600_000
	w.must("init", func(ctx context.Context) (int16, error) {
		p, err := q.RequestWith(ctx, w.c)
		if err != nil {
			return 0, err
		}
		w.id, w.epoch = p.ProducerID, p.ProducerEpoch
		return p.ErrorCode, nil
	})
	return w
}

// must retries a request on retriable errors, and fails the test unless it succeeds.
func (w *offsetWriter) must(what string, request func(ctx context.Context) (int16, error)) {
	w.f.T.Helper()
	polling.Within(time.Minute).Until(w.f.T, what, func() bool {
		n, err := request(w.f.T.Context())
		code := kafka.ErrorCode(n)
		if code != kafka.ErrNone && !code.Retriable() {
			w.f.T.Fatalf("%s: %v", what, code)
		}
		return err == nil && code == kafka.ErrNone
	})
}

// request returns a TxnOffsetCommit request of the group "g" for partition a-0.
func (w *offsetWriter) request(at int64) *kmsg.TxnOffsetCommitRequest {
	q, p := kmsg.NewPtrTxnOffsetCommitRequest(), kmsg.NewTxnOffsetCommitRequestTopicPartition()
	q.TransactionalID, q.Group, q.ProducerID, q.ProducerEpoch, p.Offset = "offsets", "g", w.id, w.epoch, at
	p.Metadata = kmsg.StringPtr(strings.Repeat("m", 4000))
	q.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "a",
		Partitions: slices.Repeat([]kmsg.TxnOffsetCommitRequestTopicPartition{p}, 1+w.bulk)}}
	q.Version = int16(2*w.f.Version + 1)
	return q
}

// add sends AddOffsetsToTxn, which transaction version 1 requires before an offset commit.
func (w *offsetWriter) add() {
	w.f.T.Helper()
	q := &kmsg.AddOffsetsToTxnRequest{TransactionalID: "offsets", ProducerID: w.id, ProducerEpoch: w.epoch, Group: "g"}
	w.must("add offsets", func(ctx context.Context) (int16, error) {
		p, err := q.RequestWith(ctx, w.c)
		if err != nil {
			return 0, err
		}
		return p.ErrorCode, nil
	})
}

func (w *offsetWriter) write(at int64) {
	w.f.T.Helper()
	if w.f.Version == 1 {
		w.add()
	}
	q := w.request(at)
	q.Topics[0].TopicID = brokertest.TopicID(w.f.T, w.c, "a")
	w.must(fmt.Sprint("commit offset ", at), func(ctx context.Context) (int16, error) {
		p, err := q.RequestWith(ctx, w.c)
		if err != nil {
			return 0, err
		}
		return p.Topics[0].Partitions[0].ErrorCode, nil
	})
}

func (w *offsetWriter) end(commit bool) {
	w.f.T.Helper()
	q := &kmsg.EndTxnRequest{TransactionalID: "offsets", ProducerID: w.id, ProducerEpoch: w.epoch, Commit: commit}
	w.must("end", func(ctx context.Context) (int16, error) {
		p, err := q.RequestWith(ctx, w.c)
		if err != nil {
			return 0, err
		}
		if p.ErrorCode == 0 && w.f.Version == 2 {
			w.id, w.epoch = p.ProducerID, p.ProducerEpoch
		}
		return p.ErrorCode, nil
	})
}

// WantOffset fetches the offset of group "g" in a-0, and checks the offset and the error code. If `stable` is true,
// it waits for a pending transaction, unless `wantCode` is UNSTABLE_OFFSET_COMMIT.
func wantOffset(f *fixture.TxnCluster, stable bool, want int64, wantCode kafka.ErrorCode) {
	f.T.Helper()
	q := kmsg.NewPtrOffsetFetchRequest()
	q.Version, q.Group, q.RequireStable = 7, "g", stable
	q.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: "a", Partitions: []int32{0}}}
	polling.Within(time.Minute).Until(f.T, "an offset", func() bool {
		l := f.Dial(f.Coordinator(f.Admin, "g"))
		defer l.Close()
		p := brokertest.RoundTrip[*kmsg.OffsetFetchResponse](l, q)
		if p.ErrorCode != 0 {
			return false
		}
		at, code := p.Topics[0].Partitions[0].Offset, kafka.ErrorCode(p.Topics[0].Partitions[0].ErrorCode)
		if code == kafka.ErrUnstableOffsetCommit && code != wantCode {
			return false
		}
		if at != want || code != wantCode {
			f.T.Fatalf("the group is at %d (%v; stable: %v), want %d (%v)", at, code, stable, want, wantCode)
		}
		return true
	})
}

// loseGroupCoordinator cuts the group coordinator's power, waits for another broker to take over, and restarts the
// old coordinator.
func loseGroupCoordinator(f *fixture.TxnCluster, seed uint64) {
	f.T.Helper()
	b := f.Coordinator(f.Admin, "g")
	b.PowerCut(seed)
	f.Coordinator(f.Admin, "g")
	if err := b.Start(f.T.Context()); err != nil {
		f.T.Fatal(err)
	}
	f.AwaitISR(f.Admin, kafka.OffsetsTopic, 0, 3)
}

// The group coordinator loses power while a transaction is open, and again after an aborted transaction. A real
// consumer must then resume at the committed offset.
func TestTxnOffsets_OutliveTheirCoordinator(t *testing.T) {
	fixture.InBothVersions(t, func(t *testing.T, version int) {
		f := fixture.StartTxnCluster(t, version, "group.initial.rebalance.delay.ms", "0")
		f.Produce(f.Admin, "a", 0, 0, 4)
		w := newOffsetWriter(f)
		w.write(1)
		w.write(2)
		loseGroupCoordinator(f, 1)
		wantOffset(f, true, -1, kafka.ErrUnstableOffsetCommit)
		wantOffset(f, false, -1, kafka.ErrNone)
		w.end(true)
		wantOffset(f, true, 2, kafka.ErrNone)
		w.write(3)
		w.end(false)
		loseGroupCoordinator(f, 2)
		wantOffset(f, true, 2, kafka.ErrNone)

		s := f.Copier()
		defer s.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for _, result := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
			records := s.PollFetches(ctx).Records()
			if err := s.Begin(); err != nil {
				t.Fatal(err)
			}
			for _, r := range records {
				s.Produce(ctx, &kgo.Record{Topic: "b", Value: r.Value}, nil)
			}
			if committed, err := s.End(ctx, result); err != nil || committed != bool(result) {
				t.Fatalf("committed: %v, %v", committed, err)
			}
		}
		wantOffset(f, true, 4, kafka.ErrNone)
		f.WantCommitted(brokertest.Numbers(2, 4), "b")
	})
}

// startTxnBox starts one broker with the topic "a".
func startTxnBox(t *testing.T, version int, settings ...string) *fixture.TxnCluster {
	f := fixture.NewTxnCluster(t, version, 1, append(settings, "group.initial.rebalance.delay.ms", "0")...)
	f.Brokers[0].Env.Disk.SetCapacity(1 << 30)
	f.Start()
	f.CreateTopic(f.Admin, "a", 1, 1)
	wantOffset(f, true, -1, kafka.ErrNone)
	return f
}

func txnCommit(l *brokertest.Conn, q *kmsg.TxnOffsetCommitRequest) kafka.ErrorCode {
	l.T.Helper()
	return kafka.ErrorCode(brokertest.RoundTrip[*kmsg.TxnOffsetCommitResponse](l, q).Topics[0].Partitions[0].ErrorCode)
}

// A fenced producer's pending offsets must be aborted, and its further commits refused. Members of other groups
// must not be affected.
func TestTxnOffsets_OfAFencedProducer(t *testing.T) {
	fixture.InBothVersions(t, func(t *testing.T, version int) {
		f := startTxnBox(t, version)
		l := f.Dial(f.Brokers[0])
		defer l.Close()
		joined := brokertest.RoundTrip[*kmsg.JoinGroupResponse](l,
			brokertest.JoinRequest("other", "")) // this membership is only in the coordinator's memory
		old := newOffsetWriter(f)
		old.write(1)
		next := newOffsetWriter(f)
		wantOffset(f, true, -1, kafka.ErrNone)
		newer := f.Dial(f.Brokers[0])
		defer newer.Close()
		if code := txnCommit(newer, old.request(2)); code != kafka.ErrInvalidProducerEpoch {
			t.Errorf("a fenced producer is told %v", code)
		}
		if code := kafka.ErrorCode(brokertest.RoundTrip[*kmsg.SyncGroupResponse](l,
			brokertest.SyncRequest("other", joined)).ErrorCode); code != kafka.ErrNone {
			t.Errorf("a member of another group is told %v", code)
		}
		next.write(3)
		deleted, err := kadm.NewClient(f.Admin).DeleteGroup(t.Context(), "g")
		if err != nil || deleted.Err != nil {
			t.Fatalf("delete the group: %v, %v", err, deleted.Err)
		}
		next.end(true)
		wantOffset(f, true, -1, kafka.ErrNone)
	})
}

// In transaction version 1, an offset commit outside a transaction must be refused. A delayed commit on an older
// connection must also close that connection.
func TestTxnOffsets_ThatComeLate(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := startTxnBox(t, 1)
		delayed := f.Dial(f.Brokers[0])
		defer delayed.Close()
		w := newOffsetWriter(f)
		w.write(1)
		w.end(true)
		wantOffset(f, true, 1, kafka.ErrNone)
		for version, want := range map[int16]kafka.ErrorCode{0: kafka.ErrInvalidTxnState, 4: kafka.ErrTransactionAbortable} {
			q := w.request(1)
			q.Version = version
			if code := txnCommit(delayed, q); code != want {
				t.Errorf("version %d without a transaction is told %v, want %v", version, code, want)
			}
		}
		w.write(2)
		if code := txnCommit(delayed, w.request(1)); code != kafka.ErrCoordinatorNotAvailable {
			t.Errorf("the delayed commit is told %v", code)
		}
		if _, err := delayed.Receive(w.request(1), time.Minute); !errors.Is(err, io.EOF) {
			t.Errorf("its connection is not closed: %v", err)
		}
		w.end(true)
		wantOffset(f, true, 2, kafka.ErrNone)
	})
}

// On a full disk, new transactional offsets must be refused, but the offsets of an open transaction must still get
// their marker.
func TestTxnOffsets_OnAFullDisk(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := startTxnBox(t, 2)
		w := newOffsetWriter(f)
		w.write(1)
		disk := f.Brokers[0].Env.Disk
		free, total, err := disk.Space("/")
		if err != nil {
			t.Fatal(err)
		}
		used := total - free
		disk.SetCapacity(used + used/8) // a ninth is free, which is less than this small disk's reserve of an eighth
		defer disk.SetCapacity(total)
		<-time.After(2 * time.Second)
		l := f.Dial(f.Brokers[0])
		defer l.Close()
		if code := txnCommit(l, w.request(2)); code != kafka.ErrCoordinatorNotAvailable {
			t.Errorf("a commit on a full disk is told %v", code)
		}
		w.end(true)
		wantOffset(f, true, 1, kafka.ErrNone)
	})
}

// Compaction must keep the committed offset, even though aborted and pending offsets with the same key follow it.
func TestTxnOffsets_AfterCompaction(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := startTxnBox(t, 2, "offsets.topic.segment.bytes", "1048576", "log.cleaner.backoff.ms", "100",
			"log.cleaner.delete.retention.ms", "100", "log.cleaner.min.cleanable.ratio", "0.01")
		w := newOffsetWriter(f)
		w.bulk = 150 // each commit fills a segment
		for at, commit := range []bool{true, false, true, false} {
			w.write(int64(at))
			w.end(commit)
		}
		w.write(4)
		b := f.Brokers[0]
		polling.Within(time.Minute).Until(f.T, "all but the open transaction is compacted", func() bool {
			dirs, err := kadm.NewClient(f.Admin).DescribeBrokerLogDirs(t.Context(), 1, nil)
			p, found := dirs.LookupPartition(kafka.OffsetsTopic, 0)
			return err == nil && found && p.Size < 1<<20
		})
		b.PowerCut(1)
		if err := b.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		wantOffset(f, false, 2, kafka.ErrNone)
		wantOffset(f, true, -1, kafka.ErrUnstableOffsetCommit)
		w.end(true)
		wantOffset(f, true, 4, kafka.ErrNone)
	})
}

// Pending offsets of a deleted topic must not apply to a new topic of the same name, and the transaction must still
// end.
func TestTxnOffsets_OfADeletedTopic(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := startTxnBox(t, 2)
		w := newOffsetWriter(f)
		w.write(1)
		if deleted, err := kadm.NewClient(f.Admin).DeleteTopic(t.Context(), "a"); err != nil || deleted.Err != nil {
			t.Fatalf("delete the topic: %v, %v", err, deleted.Err)
		}
		f.CreateTopic(f.Admin, "a", 1, 1)
		wantOffset(f, true, -1, kafka.ErrNone)
		w.end(true)
		wantOffset(f, true, -1, kafka.ErrNone)
	})
}
