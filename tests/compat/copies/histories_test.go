//go:build rig

package copies_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

// history is the content of a topic with one partition. Every history begins with records at the offsets 0 and 1.
type history struct {
	name    string
	configs map[string]string
	// rest writes the history from offset 2 on.
	rest func(w writer)
	// committed are the offsets from 2 on that a read_committed consumer gets, and `end` is the end offset.
	committed []int64
	end       int64
}

var histories = []history{
	{name: "record", committed: []int64{2, 3}, end: 4, rest: func(w writer) { w.batch(2, 3) }},
	{name: "commit", committed: []int64{2, 3, 5}, end: 7, rest: func(w writer) {
		w.transaction(kgo.TryCommit, 2, 3)
		w.transaction(kgo.TryCommit, 5)
	}},
	{name: "abort", committed: []int64{2}, end: 7, rest: func(w writer) {
		w.transaction(kgo.TryCommit, 2)
		w.transaction(kgo.TryAbort, 4, 5)
	}},
	// The groups' offset lies in a first gap. A second one ends at a marker, because neither broker's cleaner removes the
	// last batch of a log.
	{name: "gap", configs: compacted, committed: []int64{4}, end: 8, rest: func(w writer) {
		w.batch(2, 3)
		w.batch(4)
		w.transaction(kgo.TryAbort, 5, 6)
		w.awaitCompaction(4)
	}},
	// The log starts in the middle of a batch, and after the groups' offset.
	{name: "trim", committed: []int64{4, 5}, end: 6, rest: func(w writer) {
		w.batch(2, 3, 4, 5)
		w.trim(4)
	}},
	{name: "emptied", end: 4, rest: func(w writer) {
		w.batch(2, 3)
		w.trim(4)
	}},
}

var compacted = map[string]string{"cleanup.policy": "compact", "segment.ms": "100", "max.compaction.lag.ms": "100",
	"min.cleanable.dirty.ratio": "0.01"}

// firstTimestamp is far enough in the past for every record to exceed the local retention.
var firstTimestamp = time.Now().Add(-time.Minute).Truncate(time.Second)

// recordAt returns the record that every history has at an offset. The offsets 2 to 4 share a key, so that compaction
// leaves only the last of them.
func recordAt(offset int64) *kgo.Record {
	key := fmt.Sprint("key-", offset)
	if 2 <= offset && offset <= 4 {
		key = "shared"
	}
	return &kgo.Record{Key: []byte(key), Value: fmt.Append(nil, "value-", offset), Offset: offset,
		Headers:   []kgo.RecordHeader{{Key: "header", Value: fmt.Append(nil, offset)}},
		Timestamp: firstTimestamp.Add(time.Duration(offset) * time.Second)}
}

// writer writes to one topic. Its callers name the offsets that they expect, and it checks them.
type writer struct {
	t     *testing.T
	at    *cluster
	topic string
}

func (w writer) batch(offsets ...int64) { w.produce(w.at.client, offsets) }

func (w writer) produce(cl *kgo.Client, offsets []int64) {
	results := make(chan error, len(offsets))
	for _, offset := range offsets {
		r := recordAt(offset)
		r.Topic = w.topic
		cl.Produce(within(w.t), r, func(r *kgo.Record, err error) {
			if err == nil && r.Offset != offset {
				err = fmt.Errorf("a record of %s got offset %d, want %d", w.topic, r.Offset, offset)
			}
			results <- err
		})
	}
	must(w.t, cl.Flush(within(w.t)))
	for range offsets {
		must(w.t, <-results)
	}
}

// transaction writes one batch and its marker. Kafka writes the marker after it has acknowledged the transaction's end.
func (w writer) transaction(outcome kgo.TransactionEndTry, offsets ...int64) {
	cl, err := kgo.NewClient(rig.Options(w.at.addr, kgo.ManualFlushing(), kgo.TransactionalID(w.topic))...)
	must(w.t, err)
	defer cl.Close()
	must(w.t, cl.BeginTransaction())
	w.produce(cl, offsets)
	must(w.t, cl.EndTransaction(within(w.t), outcome))
	awaitOffset(w.t, w.at.admin.ListCommittedOffsets, w.topic, offsets[len(offsets)-1]+2)
}

func (w writer) trim(start int64) {
	var to kadm.Offsets
	to.AddOffset(w.topic, 0, start, -1)
	deleted, err := w.at.admin.DeleteRecords(within(w.t), to)
	must(w.t, err)
	must(w.t, deleted.Error())
}

// awaitCompaction waits until the log has only the given records from offset 2 on, even for read_uncommitted.
func (w writer) awaitCompaction(left ...int64) {
	sites.Await(w.t, w.topic+" is compacted", func() error {
		var got []int64
		for next, end := int64(2), int64(3); next < end; {
			f, err := fetch(within(w.t), w.at.client, w.topic, next, false)
			if err != nil || f.isEmpty {
				return fmt.Errorf("no batch at offset %d: %v", next, err)
			}
			for _, r := range f.records {
				got = append(got, r.Offset)
			}
			next, end = f.next, f.stable
		}
		if !slices.Equal(got, left) {
			return fmt.Errorf("it has the offsets %v, want %v", got, left)
		}
		return nil
	})
}
