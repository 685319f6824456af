package scan

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/leaders"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/tests/harness/sizetest"
)

// written is a record in the model log.
type written struct {
	offset, time int64
	key          string
	outcome      Outcome
}

type abortedSpan struct{ producer, first, last int64 }

// modelLog is a fake partition that answers requests as a leader would.
type modelLog struct {
	batches    [][]byte
	records    []*written
	start, end int64
	open       map[int64][]*written // records of open transactions, by producer id
	aborted    []abortedSpan
	down       error
	isEvicted  bool // isEvicted makes the leader send no records.
}

// model is a fake topic.
type model struct {
	logs    []*modelLog
	fetches int // fetches counts the round trips, each of which takes the time `delay`.
	delay   time.Duration
	asked   int // asked is the most bytes that one round trip has asked for.
	// most caps Fetch.Bytes, so that even small logs take many fetches.
	most int
}

func newModel(partitions int) *model {
	m := &model{most: 1 << 30}
	for range partitions {
		m.logs = append(m.logs, &modelLog{open: map[int64][]*written{}})
	}
	return m
}

func (m *model) all() (s Start) {
	for p := range m.logs {
		s.Partitions = append(s.Partitions, int32(p))
	}
	return s
}

// add appends a batch with one record per key. Producer 0 means a non-transactional batch.
func (l *modelLog) add(t testing.TB, o record.Options, producer, at int64, keys ...string) {
	if producer != 0 {
		o.Transactional, o.Producer = true, &record.Producer{ID: kafka.ProducerID(producer)}
	}
	o.BaseOffset = kafka.Offset(l.end)
	b := record.NewBuilder(o)
	for i, key := range keys {
		w := &written{offset: l.end + int64(i), time: at + int64(i), key: key}
		b.Append(kafka.Timestamp(w.time), []byte(key), []byte(fmt.Sprint("value of ", w.offset)))
		if l.records = append(l.records, w); producer != 0 {
			w.outcome, l.open[producer] = Open, append(l.open[producer], w)
		}
	}
	l.put(t, b)
}

func (l *modelLog) put(t testing.TB, b *record.Builder) {
	whole, err := b.Build(nil)
	if err != nil {
		t.Fatal(err)
	}
	l.raw(whole, int64(b.Count()))
}

func (l *modelLog) raw(whole []byte, offsets int64) {
	record.SetBase(whole, kafka.Offset(l.end), 0)
	l.batches, l.end = append(l.batches, whole), l.end+offsets
}

func (l *modelLog) finish(producer, at int64, outcome Outcome) {
	for _, w := range l.open[producer] {
		w.outcome = outcome
	}
	if len(l.open[producer]) > 0 && outcome == Aborted {
		l.aborted = append(l.aborted, abortedSpan{producer, l.open[producer][0].offset, l.end})
	}
	delete(l.open, producer)
	l.raw(record.AppendEndTxn(nil, kafka.ProducerID(producer), 0, kafka.Timestamp(at), record.EndTxn{Commit: outcome == Committed}), 1)
}

func (l *modelLog) stable() int64 {
	stable := l.end
	for _, list := range l.open {
		stable = min(stable, list[0].offset)
	}
	return stable
}

func (m *model) List(_ context.Context, partitions []int32, at int64) map[int32]kadm.ListedOffset {
	found := map[int32]kadm.ListedOffset{}
	for _, p := range partitions {
		l := m.logs[p]
		offset, ok := map[int64]int64{leaders.Start: l.start, leaders.End: l.end, leaders.Stable: l.stable()}[at]
		if !ok {
			offset = -1
			if i := slices.IndexFunc(l.records, func(w *written) bool { return w.time >= at }); i >= 0 {
				offset = l.records[i].offset
			}
		}
		found[p] = kadm.ListedOffset{Offset: offset, Err: l.down}
	}
	return found
}

func (m *model) At(partition int32, from int64, bytes int32) *leaders.Fetch {
	return &leaders.Fetch{Partition: leaders.Partition{Number: partition}, From: from, Bytes: bytes}
}

// Fetch answers as a single leader does, whose first batch alone may be larger than was asked for.
func (m *model) Fetch(_ context.Context, committed bool, wait time.Duration, list ...*leaders.Fetch) {
	if len(list) == 0 {
		return
	}
	m.fetches++
	isFirst, asked := true, 0
	for _, f := range list {
		got, err := m.read(f, committed, isFirst)
		if f.Err = err; err == nil {
			f.Got, isFirst = *got, isFirst && len(got.RecordBatches) == 0
		}
		asked += int(f.Bytes)
	}
	m.asked = max(m.asked, asked)
	if slices.ContainsFunc(list, func(f *leaders.Fetch) bool { return !errors.Is(f.Err, leaders.ErrNotSent) }) {
		wait = 0
	}
	<-time.After(m.delay + wait)
}

func (m *model) read(f *leaders.Fetch, committed, isFirst bool) (*kmsg.FetchResponseTopicPartition, error) {
	l := m.logs[f.Number]
	if l.down != nil {
		return nil, l.down
	}
	if f.From < l.start || f.From > l.end {
		return nil, kerr.OffsetOutOfRange
	}
	got := &kmsg.FetchResponseTopicPartition{HighWatermark: l.end, LastStableOffset: l.stable()}
	last := f.From
	for _, whole := range l.batches {
		h, err := record.ParseHeader(whole)
		if err != nil {
			return nil, err
		}
		if int64(h.End()) <= f.From {
			continue
		}
		if committed && int64(h.BaseOffset) >= l.stable() {
			break
		}
		if l.isEvicted || !isFirst && len(got.RecordBatches) == 0 && len(whole) > min(int(f.Bytes), m.most) {
			return nil, leaders.ErrNotSent
		}
		if room := min(int(f.Bytes), m.most) - len(got.RecordBatches); len(got.RecordBatches) > 0 && len(whole) > room {
			got.RecordBatches = append(got.RecordBatches, whole[:max(0, room)]...)
			break
		}
		got.RecordBatches, last = append(got.RecordBatches, whole...), int64(h.End())
	}
	for _, a := range l.aborted {
		if committed && a.last >= f.From && a.first < last {
			got.AbortedTransactions = append(got.AbortedTransactions,
				kmsg.FetchResponseTopicPartitionAbortedTransaction{ProducerID: a.producer, FirstOffset: a.first})
		}
	}
	return got, nil
}

// randomModel returns a topic with overlapping transactions and with offset gaps such as compaction leaves.
func randomModel(t *testing.T, r *rand.Rand) *model {
	m := newModel(1 + r.IntN(3))
	m.most = 100 + r.IntN(1500)
	for i := range int64(r.IntN(60)) {
		l, producer, at := m.logs[r.IntN(len(m.logs))], r.Int64N(4), 100*i
		switch n := r.IntN(10); {
		case n < 3 && producer != 0:
			l.finish(producer, at, []Outcome{Committed, Aborted}[r.IntN(2)])
			continue
		case n == 3:
			l.end += r.Int64N(300)
		}
		keys := make([]string, 1+r.IntN(6))
		for k := range keys {
			keys[k] = fmt.Sprint("k", r.IntN(12))
		}
		l.add(t, record.Options{Compression: record.Compression{Codec: record.Codec(2 * r.IntN(2))}}, producer, at, keys...)
	}
	return m
}

var wholeClip = Clip{Key: 100, Value: 100, Header: 100, Headers: 10}

// toTheEnd runs scan rounds until the cursor is exhausted. Between rounds, the cursor is formatted and parsed
// again.
func toTheEnd(t *testing.T, m *model, q Query) (entries []Entry) {
	t.Helper()
	s := NewScanner(clock.Real{})
	for rounds := 0; len(q.Cursor) > 0; rounds++ {
		page, err := s.Run(t.Context(), m, q)
		if err != nil || len(page.Errors) > 0 || len(page.Entries) > q.Limit || page.Left.Offsets() >= q.Cursor.Offsets() {
			t.Fatalf("round %d from %v: %v, %+v", rounds, q.Cursor, err, page)
		}
		entries = append(entries, page.Entries...)
		if q.Cursor, err = ParseCursor(page.Left.String()); err != nil {
			t.Fatal(err)
		}
	}
	return entries
}

func TestRounds_ReturnEveryMatchOnceInOrderWithItsOutcome(t *testing.T) {
	seeds := uint64(100)
	if sizetest.Full() {
		seeds = 10_000
	}
	outcomes := map[Outcome]int{}
	for seed := range seeds {
		r := rand.New(rand.NewPCG(seed, 1))
		m := randomModel(t, r)
		q := Query{Backward: r.IntN(2) == 0, Clip: wholeClip, Limit: 1 + r.IntN(20), Time: time.Duration(r.IntN(2)) * time.Hour,
			Filter: Filter{Key: ParseText([]string{"", "k1"}[r.IntN(2)]), KeyPart: r.IntN(2) == 0, Committed: r.IntN(4) == 0}}
		start := m.all()
		start.Offset, start.Time = r.Int64N(2)*r.Int64N(30), time.UnixMilli(r.Int64N(2)*r.Int64N(3000))
		q.Cursor, _ = Begin(t.Context(), m, start)
		got := toTheEnd(t, m, q)
		for p, l := range m.logs {
			want := slices.DeleteFunc(slices.Clone(l.records), func(w *written) bool {
				return w.offset < start.Offset || w.time < start.Time.UnixMilli() ||
					q.Filter.Key != nil && w.key != "k1" && (!q.Filter.KeyPart || !strings.Contains(w.key, "k1")) ||
					q.Filter.Committed && (w.outcome == Aborted || w.offset >= l.stable())
			})
			if q.Backward {
				slices.Reverse(want)
			}
			ofPartition := slices.DeleteFunc(slices.Clone(got), func(e Entry) bool { return e.Partition != int32(p) })
			if !slices.EqualFunc(ofPartition, want, func(e Entry, w *written) bool {
				outcomes[e.Outcome]++
				held := w.offset >= l.stable()
				return e.Offset == w.offset && string(e.Value.Bytes) == fmt.Sprint("value of ", w.offset) && e.Held == held &&
					(e.Outcome == w.outcome || e.Outcome == Unstable && held && w.outcome != NoTransaction)
			}) {
				t.Fatalf("seed %d, partition %d: %d entries where %d are wanted, or other ones: %+v",
					seed, p, len(ofPartition), len(want), q)
			}
		}
		if q.Backward {
			slices.Reverse(got)
		}
		if q.Time > 0 && !slices.IsSortedFunc(got, func(x, y Entry) int { return int(x.Time - y.Time) }) {
			t.Fatalf("seed %d: a round that had time has not merged by time", seed)
		}
	}
	if len(outcomes) != 5 {
		t.Errorf("not every outcome was met: %v", outcomes)
	}
}
