package compaction_test

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/compaction"
)

// Compaction of whole logs is tested in package compactionsvc.

// batch builds a batch at offset `base`, with one record per argument: "KEY=VALUE", "KEY" for a tombstone, or
// "=VALUE" for a record without a key.
func batch(o record.Options, base kafka.Offset, pairs ...string) []byte {
	o.BaseOffset = base
	b := record.NewBuilder(o)
	for i, pair := range pairs {
		var key, value []byte
		k, v, has := strings.Cut(pair, "=")
		if k != "" {
			key = []byte(k)
		}
		if has {
			value = []byte(v)
		}
		b.Append(kafka.Timestamp(i), key, value)
	}
	out, err := b.Build(nil)
	if err != nil {
		panic(err)
	}
	return out
}

func plain(base kafka.Offset, pairs ...string) []byte { return batch(record.Options{}, base, pairs...) }

func inTransaction(base kafka.Offset, pairs ...string) []byte {
	return batch(record.Options{Transactional: true, Producer: &record.Producer{ID: 7}}, base, pairs...)
}

func marker(at kafka.Offset, commit bool) []byte {
	b := record.AppendEndTxn(nil, 7, 0, 0, record.EndTxn{Commit: commit})
	record.SetBase(b, at, 0)
	return b
}

// list implements compaction.Batches.
type list [][]byte

func (l *list) Next() ([]byte, *record.Header, error) {
	if len(*l) == 0 {
		return nil, nil, nil
	}
	b := (*l)[0]
	*l = (*l)[1:]
	h, err := record.ParseHeader(b)
	return b, &h, err
}

// each calls fn with every record.
func (l list) each(fn func(*record.Header, *record.Record)) {
	var c record.Cursor
	for b, h, _ := l.Next(); b != nil; b, h, _ = l.Next() {
		c.Open(b, h)
		for x := (record.Record{}); c.Next(&x); {
			fn(h, &x)
		}
	}
}

func (l list) transactions() (t compaction.Transactions) {
	t.Below = math.MaxInt64
	for b, h, _ := l.Next(); b != nil; b, h, _ = l.Next() {
		if err := t.Note(b, h); err != nil {
			panic(err)
		}
	}
	return t
}

// Checks the reason that a round gives for keeping or removing each kind of record.
func TestRound_Fates(t *testing.T) {
	log := list{plain(0, "c=1", "a=1", "b=1", "=1", "a", "d", "c=2"), inTransaction(7, "b=2"), marker(8, false)}
	r := compaction.NewRound(compaction.Params{Keys: 3, ReapBelow: 5, Transactions: log.transactions()})
	var got []string
	log.each(func(h *record.Header, x *record.Record) {
		if x.Offset > 0 && r.Note(h, x) == compaction.NoRoom {
			got = append(got, fmt.Sprint("no room at ", x.Offset))
		}
	})
	log[:2].each(func(h *record.Header, x *record.Record) { got = append(got, r.Decide(h, x).String()) })
	const want = "no room at 6, latest, superseded, latest, no key, tombstone removed, tombstone kept, latest, aborted"
	if strings.Join(got, ", ") != want {
		t.Errorf("got      %s\nexpected %s", strings.Join(got, ", "), want)
	}
}

// The key table must accept exactly as many keys as its limit, for any limit.
func TestRound_KeysUpToTheLimit(t *testing.T) {
	h := &record.Header{}
	for _, most := range []int{1, 2, 9, 255, 256, 513, 5000} {
		r := compaction.NewRound(compaction.Params{Keys: most})
		for i := range most + 3 {
			x := record.Record{Offset: kafka.Offset(i + 1), Key: fmt.Append(nil, i)}
			if (r.Note(h, &x) == compaction.Noted) != (i < most) {
				t.Fatalf("key %d of at most %d", i, most)
			}
		}
		for i := range most + 3 {
			if got := r.Decide(h, &record.Record{Key: fmt.Append(nil, i), Value: []byte{}}); got.Stays() != (i >= most) {
				t.Fatalf("key %d of at most %d: %v", i, most, got)
			}
		}
	}
}

// The receipt check must reject each kind of wrong compaction output, with the matching reason.
func TestReceipt(t *testing.T) {
	retried := batch(record.Options{Producer: &record.Producer{ID: 3}}, 9, "a=2")
	log := list{plain(0, "a=1"), plain(1, "b=1"), plain(2, "=1"), plain(3, "c=1"), plain(4, "c"), inTransaction(5, "d=1"), marker(6, true),
		plain(7, "e=1", "f=1"), retried, plain(10, "a=3"), plain(11, "b"), inTransaction(12, "e=2"), marker(13, false)}
	h, _ := record.ParseHeader(retried)
	right := map[int][]byte{0: nil, 1: nil, 3: nil, 4: nil, 8: record.AppendEmptied(nil, h), 11: nil}
	otherEpoch := batch(record.Options{LeaderEpoch: 1}, 7, "e=1", "f=1")
	for want, wrong := range map[string]map[int][]byte{
		"":                           {},
		"10: the newest value":       {9: nil},
		"7: the newest value":        {7: nil}, // only an aborted record has the same key later
		"2: a record without a key":  {2: nil},
		"11: a tombstone is missing": {10: nil},
		"4: a tombstone is missing":  {3: log[3]}, // the tombstone's value is still in the output
		"6: a control record":        {6: nil},    // a batch of the marker's transaction remains
		"13: a control record":       {12: nil},   // the marker is too recent to be removed
		"9: a batch is missing":      {8: nil},
		"8: the record has changed":  {7: plain(7, "e=1", "f=2")},
		"7: the header":              {7: otherEpoch},
		"20: the log has no such":    {13: plain(20, "z=1")},
	} {
		var written list
		for i, b := range append(log[:len(log):len(log)], nil) {
			if x, ok := right[i]; ok {
				b = x
			}
			if x, ok := wrong[i]; ok {
				b = x
			}
			if b != nil {
				written = append(written, b)
			}
		}
		r := compaction.NewVerifier(compaction.Params{Keys: 9, ReapBelow: 7, Transactions: log.transactions(),
			Retryable: map[kafka.ProducerID]kafka.Offset{3: 9}}, 7, 14)
		log.each(func(h *record.Header, x *record.Record) { r.NoteTombstone(h, x); r.NoteSuperseding(h, x) })
		in := log
		err := r.Compare(&in, &written)
		switch _, refused := errors.AsType[*compaction.MismatchError](err); {
		case want != "" && (!refused || !strings.Contains(err.Error(), "offset "+want)):
			t.Errorf("%q: %v", want, err)
		case want == "" && (err != nil || r.Keys != 4 || r.Removed != 6 || r.Reaped != 1 || r.ReapedEnd != 5 || r.Waiting.From != 11):
			t.Errorf("%v, %+v, reaped up to %d, waiting %+v", err, r.Tally, r.ReapedEnd, r.Waiting)
		}
	}
}

// Limit must return the lowest bound on compaction, and name its cause.
func TestLimit(t *testing.T) {
	m := compaction.Bounds{HighWatermark: 9, LastStable: 7, Active: 8, Young: 9}
	if at, why := m.Limit(); at != 7 || why != "a transaction that is open" {
		t.Errorf("%d: %s", at, why)
	}
}

// The ledger keeps a bounded number of tombstone ranges. Merging ranges must never make a tombstone appear older
// than it is.
func TestLedger_WaitsAreBounded(t *testing.T) {
	var l compaction.Ledger
	since := func(at kafka.Offset) kafka.Timestamp { return kafka.Timestamp(1 + at*at) }
	for at := range kafka.Offset(100) {
		l = l.AfterRound(compaction.Summary{At: since(at)}, at+1, 0, compaction.TombstoneRange{From: at, End: at + 1})
	}
	next := kafka.Offset(0)
	for _, w := range l.Waiting {
		if w.From != next || w.Since < since(w.End-1) {
			t.Errorf("%+v follows %d", w, next)
		}
		next = w.End
	}
	if len(l.Waiting) != compaction.TombstoneRangesMax || next != 100 {
		t.Errorf("%d waits up to %d", len(l.Waiting), next)
	}
}
