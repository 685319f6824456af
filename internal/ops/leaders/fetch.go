package leaders

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/fanout"
)

const (
	// DownloadWait is how long a caller without a time limit of its own waits for evicted records.
	DownloadWait = 15 * time.Second
	// pollWait limits the wait of one request, during which the connection serves no other fetch.
	pollWait = 500 * time.Millisecond
	// responseBytes is far above what callers ask for, because it also limits how much a leader downloads at once.
	responseBytes = 16 << 20
	readCommitted = 1
)

// ErrNotSent means that a partition has records at the offset, but its leader sent none. They may be evicted and not
// yet downloaded, or their batch may be larger than Fetch.Bytes.
var ErrNotSent = errors.New("its leader returns no records there at present")

// Fetch asks for the batches of a partition from an offset on, and receives the result.
type Fetch struct {
	Partition
	From int64
	// Bytes limits the size of the batches. Only the first batch in a leader's response may exceed it.
	Bytes int32

	Got kmsg.FetchResponseTopicPartition
	Err error // Err includes the error code of Got. If it is nil and Got has no batches, the partition ends at From.
}

// Fetch sets the results of fetches from different partitions. While all of them may be waiting for downloads, it asks
// again, for about the time `wait`. With `committed`, partitions end at their last stable offset, and list aborted transactions.
func (r *Reader) Fetch(ctx context.Context, committed bool, wait time.Duration, list ...*Fetch) {
	q := kmsg.NewFetchRequest()
	if q.MaxBytes = responseBytes; committed {
		q.IsolationLevel = readCommitted
	}
	for ; len(list) > 0; wait -= pollWait {
		var all fanout.Group
		for id, led := range groupBy(list, func(f *Fetch) int32 { return f.Leader }) {
			all.Go(func() { leader{r, id}.fetch(ctx, q, led) })
		}
		all.Wait()
		if slices.ContainsFunc(list, (*Fetch).hasStorageError) {
			wait -= archivecall.FetchWait // The leader has waited this long before it sent that error.
		}
		if wait <= 0 || slices.ContainsFunc(list, func(f *Fetch) bool { return !errors.Is(f.Err, ErrNotSent) && !f.hasStorageError() }) {
			return
		}
		q.MinBytes, q.MaxWaitMillis = 1, int32(min(wait, pollWait).Milliseconds())
	}
}

func (f *Fetch) hasStorageError() bool { return errors.Is(f.Err, kerr.KafkaStorageError) }

// fetch adds the partitions to q, sends it, and sets their results.
func (l leader) fetch(ctx context.Context, q kmsg.FetchRequest, list []*Fetch) {
	asked := map[Partition]*Fetch{} // A response has either the names or the ids of the topics, depending on its version.
	for topic, some := range groupBy(list, func(f *Fetch) string { return f.Topic }) {
		t, p := kmsg.FetchRequestTopic{Topic: topic, TopicID: some[0].TopicID}, kmsg.NewFetchRequestTopicPartition()
		for _, f := range some {
			p.Partition, p.FetchOffset, p.PartitionMaxBytes = f.Number, f.From, f.Bytes
			t.Partitions = append(t.Partitions, p)
			asked[Partition{Topic: topic, Number: f.Number}], asked[Partition{TopicID: f.TopicID, Number: f.Number}] = f, f
		}
		q.Topics = append(q.Topics, t)
	}
	answer, err := q.RequestWith(ctx, l)
	if err != nil {
		answer = &kmsg.FetchResponse{}
	}
	for _, f := range list {
		f.Got, f.Err = kmsg.FetchResponseTopicPartition{}, cmp.Or(err, kerr.ErrorForCode(answer.ErrorCode), errLeftOut)
	}
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			if f := asked[Partition{Topic: t.Topic, TopicID: t.TopicID, Number: p.Partition}]; f != nil {
				hasRecords := f.From < p.HighWatermark && (q.IsolationLevel != readCommitted || f.From < p.LastStableOffset)
				if f.Got, f.Err = p, kerr.ErrorForCode(p.ErrorCode); f.Err == nil && hasRecords && len(p.RecordBatches) == 0 {
					f.Err = ErrNotSent
				}
			}
		}
	}
}
