package leaders

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/display"
	"holdfast/internal/ops/fanout"
)

// These timestamps select a special offset. One of 0 or above, in Unix milliseconds, selects the first record at or
// after that time, and the offset is -1 if there is none.
const (
	End        = -1       // End selects the high watermark.
	Start      = -2       // Start selects the log start offset.
	LocalStart = -4       // LocalStart selects the first offset on the leader's disk.
	Stable     = -1 << 62 // Stable selects the last stable offset. It is sent as End with read_committed.
)

// ListOffsets returns the partitions' offsets for each of the timestamps. A leader is asked for the timestamps in their
// order, without waiting for other leaders. If a partition has another leader by now, the client finds it.
func (r *Reader) ListOffsets(ctx context.Context, partitions []Partition, timestamps ...int64) (found []kadm.ListedOffsets) {
	for range timestamps {
		found = append(found, kadm.ListedOffsets{})
	}
	var all fanout.Group
	var mu sync.Mutex
	ask := func(to kmsg.Requestor, some []Partition) []Partition {
		moved := map[Partition]bool{}
		for i, timestamp := range timestamps {
			listed := ListOffsetsVia(ctx, to, some, func(string) int64 { return timestamp }, r.ListTimeout)
			mu.Lock()
			for _, p := range some {
				o := listed[p.Topic][p.Number]
				if found[i][p.Topic][p.Number].Err == nil || o.Err == nil { // Of two errors, the leader's own is kept.
					display.Put(found[i], p.Topic, p.Number, o)
				}
				if errors.Is(o.Err, kerr.NotLeaderForPartition) || errors.Is(o.Err, kerr.UnknownTopicOrPartition) {
					moved[p] = true
				}
			}
			mu.Unlock()
		}
		return slices.Collect(maps.Keys(moved))
	}
	for id, led := range groupBy(partitions, func(p Partition) int32 { return p.Leader }) {
		// The client's retries come last, because they may use up the time.
		all.Go(func() { ask(r.Client, ask(leader{r, id}, led)) })
	}
	all.Wait()
	return found
}

// ListOffsetsVia sends one request, and ignores Partition.Leader. A caller that does not know the leaders passes a
// client, which splits the request among them. `at` returns the timestamp for a topic, and Stable for all or for none.
func ListOffsetsVia(ctx context.Context, to kmsg.Requestor, partitions []Partition, at func(topic string) int64,
	timeout time.Duration) kadm.ListedOffsets {
	if len(partitions) == 0 {
		return nil
	}
	q, found := kmsg.NewPtrListOffsetsRequest(), kadm.ListedOffsets{}
	q.TimeoutMillis = int32(timeout.Milliseconds())
	for topic, some := range groupBy(partitions, func(p Partition) string { return p.Topic }) {
		t, asked := kmsg.ListOffsetsRequestTopic{Topic: topic}, kmsg.NewListOffsetsRequestTopicPartition()
		if asked.Timestamp = at(topic); asked.Timestamp == Stable {
			asked.Timestamp, q.IsolationLevel = End, readCommitted
		}
		for _, p := range some {
			asked.Partition = p.Number
			t.Partitions = append(t.Partitions, asked)
		}
		q.Topics = append(q.Topics, t)
	}
	answer, err := q.RequestWith(ctx, to) // With an error, a client still returns the answers of the other leaders.
	for _, p := range partitions {
		display.Put(found, p.Topic, p.Number, kadm.ListedOffset{Topic: p.Topic, Partition: p.Number, Err: cmp.Or(err, errLeftOut)})
	}
	for _, t := range cmp.Or(answer, &kmsg.ListOffsetsResponse{}).Topics {
		for _, p := range t.Partitions {
			display.Put(found, t.Topic, p.Partition, kadm.ListedOffset{Topic: t.Topic, Partition: p.Partition, Offset: p.Offset,
				Timestamp: p.Timestamp, LeaderEpoch: p.LeaderEpoch, Err: kerr.ErrorForCode(p.ErrorCode)})
		}
	}
	return found
}
