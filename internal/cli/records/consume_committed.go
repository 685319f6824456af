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
	"holdfast/internal/ops/position"
	"holdfast/internal/ops/scan"
	"holdfast/internal/platform/clock"
)

// The client drops aborted records and does not say how far it has come. Their marker usually tells, but
// it may lie behind a transaction that is still open:
//
//	offset 10: aborted   11: open, and the last stable offset   12: the marker that aborts 10
//
// Nothing ever arrives for the end 11. Nor does it for the batches without records in which a mirror may end.
// So when nothing arrives, the rest is looked at with fetches of our own.

// quietFor is how long nothing may arrive before that.
const quietFor = time.Second

// marks are where the partitions begin and end for this reader.
func (c *consuming) marks(ctx context.Context, adm *kadm.Client, topics []string) (position.Marks, error) {
	if c.o.committed {
		return position.ListStableMarks(ctx, adm, topics)
	}
	return position.ListMarks(ctx, adm, topics)
}

// passDamage moves the ends that corrupt records hold back. Committed ones lie behind them, so the reader has to wait there.
func (c *consuming) passDamage(ctx context.Context, cl *kgo.Client, m position.Marks) error {
	for topic, partitions := range m.Ends {
		open := sync.OnceValues(func() (*scan.Topic, error) { return scan.OpenTopic(ctx, cl, topic) })
		for number, end := range partitions {
			if m.Held(topic, number) == 0 || !c.reads(number) {
				continue
			}
			leaders, err := open()
			if err != nil {
				return err
			}
			written := m.Written[topic][number].Offset
			switch got, err := leaders.Fetch(ctx, scan.Fetch{Partition: number, From: written, Bytes: 1, Committed: true}); {
			case errors.Is(err, kerr.KafkaStorageError):
				end.Offset = written
			case err != nil:
				return position.InPartition(topic, number, err)
			default: // the repair may have come in between
				end.Offset = max(end.Offset, min(got.LastStableOffset, written))
			}
			partitions[number] = end
		}
	}
	return nil
}

func (c *consuming) reads(partition int32) bool {
	return len(c.o.partitions) == 0 || slices.Contains(c.o.partitions, partition)
}

// heldFor is how long a last stable offset stands still before a person is told.
const heldFor = 3 * time.Second

// watchTransactions says once that an open transaction holds records back, unless ctx ends first.
func (c *consuming) watchTransactions(ctx context.Context, cl *kgo.Client) {
	var before position.Marks
	for {
		// What is unknown is not held, and presence tells of the trouble.
		now, _ := position.ListStableMarks(ctx, kadm.NewClient(cl), c.chosen)
		if c.passDamage(ctx, cl, now) != nil {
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
		if !clock.Wait(ctx, c.app.Streams.Clock, heldFor, nil) {
			return
		}
	}
}

// pollRecords is the client's, but it returns without records when a bounded read is quiet.
func (c *consuming) pollRecords(ctx context.Context, cl *kgo.Client, most int) kgo.Fetches {
	if c.ends == nil {
		return cl.PollRecords(ctx, most)
	}
	soon, cancel := context.WithTimeout(ctx, quietFor)
	defer cancel()
	fetches := cl.PollRecords(soon, most)
	if ctx.Err() != nil || !errors.Is(fetches.Err0(), context.DeadlineExceeded) {
		return fetches
	}
	for topic, partitions := range c.ends {
		for number, end := range partitions {
			if c.isThrough(ctx, cl, topic, number, end) {
				c.close(topic, number)
			}
		}
	}
	return nil
}

// isThrough reports whether nothing is left to print of a partition before its end. In doubt there is:
// the client meets the same trouble, and tells of it.
func (c *consuming) isThrough(ctx context.Context, cl *kgo.Client, topic string, number int32, end int64) bool {
	leaders, err := scan.OpenTopic(ctx, cl, topic)
	if err != nil {
		return false
	}
	level, bytes := kgo.ReadUncommitted(), int32(1) // the first batch tells
	if c.o.committed {
		level, bytes = kgo.ReadCommitted(), 4<<20
	}
	for from := c.next[topic][number]; from < end; from = c.next[topic][number] {
		got, err := leaders.Fetch(ctx, scan.Fetch{Partition: number, From: from, Bytes: bytes, Committed: c.o.committed})
		if err != nil {
			return false
		}
		if c.o.committed && got.LastStableOffset <= from && got.HighWatermark >= c.written[topic][number].Offset {
			c.tellOpenAt(topic, number, got.LastStableOffset) // damage had hidden it
			return true
		}
		opts := kgo.ProcessFetchPartitionOpts{Offset: from, IsolationLevel: level, Topic: topic, Partition: number}
		p, next := kgo.ProcessFetchPartition(opts, got, kgo.DefaultDecompressor(), nil)
		if p.Err != nil || next <= from || len(p.Records) > 0 && p.Records[0].Offset < end {
			return false
		}
		display.Put(c.next, topic, number, next)
	}
	return true
}

func (c *consuming) tellOpenAt(topic string, number int32, offset int64) {
	c.app.Talk("topic %s partition %d is read up to offset %d, where an open transaction begins (`holdfast txn list`)",
		topic, number, offset)
}

// warnOfUncommitted speaks at the first record of a transaction. Its marker would come too late, or lie behind the end of the read.
func (c *consuming) warnOfUncommitted(r *kgo.Record) {
	if c.o.committed || c.uncommitted || !r.Attrs.IsTransactional() {
		return
	}
	c.uncommitted = true
	c.app.Talk("warning: topic %s has transactions, and this prints the records of aborted and open ones, too. "+
		"In a copy they would count as committed: %s", r.Topic, c.committedCure())
}
