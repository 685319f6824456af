package records

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/display"
	"holdfast/internal/ops/leaders"
	"holdfast/internal/ops/position"
	"holdfast/internal/ops/scan"
	"holdfast/internal/platform/clock"
)

// A read with an end offset cannot always tell that it is done. The client drops aborted records without reporting
// its position. Their abort marker usually shows the position, but the marker may come after a transaction that is
// still open:
//
//	offset 10: aborted    11: open, and the last stable offset    12: the marker that aborts 10
//
// A read that ends at 11 then never receives a record. The same happens with the empty batches in which a mirror
// may end. So when nothing arrives, the command inspects the rest of the partition with its own Fetch requests.

// idleProbeDelay is how long a read with an end offset may receive nothing before the command checks whether any
// records remain.
const idleProbeDelay = time.Second

// listBounds returns the start and end offsets of the partitions. With --read-committed, the end is the last stable
// offset.
func (c *consuming) listBounds(ctx context.Context, adm *kadm.Client, topics []string) (position.Marks, error) {
	if c.o.committed {
		return position.ListStableMarks(ctx, adm, topics)
	}
	return position.ListMarks(ctx, adm, topics)
}

// extendPastCorruption raises the end offsets in m where corrupt records, not an open transaction, hold back the
// last stable offset. Committed records follow the corruption, so the reader must wait there instead of finishing.
func (c *consuming) extendPastCorruption(ctx context.Context, cl *kgo.Client, m position.Marks) error {
	for topic, partitions := range m.Ends {
		open := sync.OnceValues(func() (*scan.Topic, error) { return scan.OpenTopic(ctx, cl, topic) })
		for number, end := range partitions {
			if m.Held(topic, number) == 0 || !c.reads(number) {
				continue
			}
			t, err := open()
			if err != nil {
				return err
			}
			written := m.Written[topic][number].Offset
			f := t.At(number, written, 1)
			switch t.Fetch(ctx, true, leaders.DownloadWait, f); {
			case errors.Is(f.Err, kerr.KafkaStorageError):
				end.Offset = written
			case f.Err != nil:
				return position.InPartition(topic, number, f.Err)
			default: // The corruption may have been repaired in the meantime, so use the current last stable offset.
				end.Offset = max(end.Offset, min(f.Got.LastStableOffset, written))
			}
			partitions[number] = end
		}
	}
	return nil
}

func (c *consuming) reads(partition int32) bool {
	return len(c.o.partitions) == 0 || slices.Contains(c.o.partitions, partition)
}

// stuckLSODelay is how long a last stable offset must stay unchanged before the user is told about the open
// transaction.
const stuckLSODelay = 3 * time.Second

// watchTransactions prints one message if an open transaction keeps holding back records, and then returns. It also
// returns when ctx ends.
func (c *consuming) watchTransactions(ctx context.Context, cl *kgo.Client) {
	var before position.Marks
	for {
		// The error is ignored: unknown partitions count as not held back, and connection problems are reported
		// elsewhere.
		now, _ := position.ListStableMarks(ctx, kadm.NewClient(cl), c.chosen)
		if c.extendPastCorruption(ctx, cl, now) != nil {
			now = position.Marks{}
		}
		for topic, partitions := range now.Ends {
			for number, stable := range partitions {
				earlier, _ := before.Ends.Lookup(topic, number)
				if c.reads(number) && before.Held(topic, number) > 0 && now.Held(topic, number) > 0 && earlier.Offset == stable.Offset {
					c.app.Talk("the records of topic %s partition %d from offset %d on wait for an open transaction (`holdfast txn list`)",
						topic, number, stable.Offset)
					return
				}
			}
		}
		before = now
		if !clock.Wait(ctx, c.app.Streams.Clock, stuckLSODelay, nil) {
			return
		}
	}
}

// pollRecords polls the client. If a read with end offsets receives nothing for idleProbeDelay, it closes the
// partitions that have no records left and returns nil.
func (c *consuming) pollRecords(ctx context.Context, cl *kgo.Client, most int) kgo.Fetches {
	if c.ends == nil {
		return cl.PollRecords(ctx, most)
	}
	soon, cancel := context.WithTimeout(ctx, idleProbeDelay)
	defer cancel()
	fetches := cl.PollRecords(soon, most)
	if ctx.Err() != nil || !errors.Is(fetches.Err0(), context.DeadlineExceeded) {
		return fetches
	}
	for topic, partitions := range c.ends {
		for number, end := range partitions {
			if c.reachedEnd(ctx, cl, topic, number, end) {
				c.close(topic, number)
			}
		}
	}
	return nil
}

// reachedEnd reports whether a partition has no records left to print before offset `end`. On any error it returns
// false; the consuming client hits the same error and reports it.
func (c *consuming) reachedEnd(ctx context.Context, cl *kgo.Client, topic string, number int32, end int64) bool {
	t, err := scan.OpenTopic(ctx, cl, topic)
	if err != nil {
		return false
	}
	level, bytes := kgo.ReadUncommitted(), int32(1) // With read_uncommitted, the first batch is enough to decide.
	if c.o.committed {
		level, bytes = kgo.ReadCommitted(), 4<<20
	}
	for from := c.next[topic][number]; from < end; from = c.next[topic][number] {
		f := t.At(number, from, bytes)
		if t.Fetch(ctx, c.o.committed, leaders.DownloadWait, f); f.Err != nil {
			return false
		}
		if c.o.committed && f.Got.LastStableOffset <= from && f.Got.HighWatermark >= c.written[topic][number].Offset {
			// Corrupt records had hidden this open transaction when the end offset was chosen.
			c.reportOpenTxn(topic, number, f.Got.LastStableOffset)
			return true
		}
		opts := kgo.ProcessFetchPartitionOpts{Offset: from, IsolationLevel: level, Topic: topic, Partition: number}
		p, next := kgo.ProcessFetchPartition(opts, &f.Got, kgo.DefaultDecompressor(), nil)
		if p.Err != nil || next <= from || len(p.Records) > 0 && p.Records[0].Offset < end {
			return false
		}
		display.Put(c.next, topic, number, next)
	}
	return true
}

func (c *consuming) reportOpenTxn(topic string, number int32, offset int64) {
	c.app.Talk("topic %s partition %d is read up to offset %d, where an open transaction begins (`holdfast txn list`)",
		topic, number, offset)
}

// warnOfUncommitted warns once, at the first transactional record, that a read_uncommitted read also prints aborted
// and open transactions. An abort marker would come too late for the warning, or after the end of the read.
func (c *consuming) warnOfUncommitted(r *kgo.Record) {
	if c.o.committed || c.uncommitted || !r.Attrs.IsTransactional() {
		return
	}
	c.uncommitted = true
	c.app.Talk("warning: topic %s has transactions, and this prints the records of aborted and open ones, too. "+
		"In a copy they would count as committed: %s", r.Topic, c.readCommittedHint())
}
