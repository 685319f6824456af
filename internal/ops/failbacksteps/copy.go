package failbacksteps

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/platform/units"
)

const (
	// partitionsAtOnce is the number of partitions that are processed concurrently. Each holds one fetch response
	// and one decompressed batch from both clusters in memory.
	partitionsAtOnce = 8
	// checkEvery is how often the record copy reports its progress and verifies that the topics are still closed
	// for writes.
	checkEvery = 5 * time.Second
)

// recordCopier writes the records that a plan found missing at the source.
type recordCopier struct {
	Failback
	plan *Plan
	due  int64

	written   atomic.Int64
	checkedAt time.Time // guarded by mu
	mu        sync.Mutex
}

// copyRecords writes the missing records to the source, and returns an obstacle for each partition that failed. A
// failed partition does not stop the others.
func (w Failback) copyRecords(ctx context.Context, p *Plan) (stopped []failback.Obstacle, _ error) {
	c := &recordCopier{Failback: w, plan: p, due: p.recordsDue(), checkedAt: w.Link.Conn.Clock.Now()}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	parts := p.snapshot.parts()
	failures := make([]error, len(parts))
	fanout.Each(len(parts), partitionsAtOnce, func(i int) { failures[i] = c.copyPart(ctx, parts[i], cancel) })
	for i, err := range failures {
		if why := mirrorsource.ErrorOf(err); why != nil {
			stopped = append(stopped, failback.Obstaclef(why.Cause, parts[i].topicPartition().String(), "%s", why.Text))
		}
	}
	return stopped, context.Cause(ctx)
}

// copyPart copies one partition, and keeps retrying as long as it makes progress within each timeout. After a
// failure, it first compares what the source has received before it writes again.
func (c *recordCopier) copyPart(ctx context.Context, x part, end context.CancelCauseFunc) error {
	s := &c.plan.snapshot
	p, at := c.partition(ctx, s, x), s.targetThere(x)
	write := func(b failback.Batch) error {
		if err := c.check(ctx); err != nil {
			end(err)
			return err
		}
		err := c.there().produce(ctx, at, b)
		if err == nil {
			c.written.Add(int64(b.Count))
		}
		return err
	}
	place, isStale, isDone := p.Beginning(), false, false
	try := func() (err error) {
		if isStale {
			ends, err := c.there().offsets(ctx, mirrorsource.End, map[string]int{at.Topic: len(s.there.ends[at.Topic])})
			if err != nil {
				return err
			}
			p.There.End = ends.Of(at.Topic, at.Partition)
		}
		before := place
		place, err = p.Send(place, s.limits[at.Topic], write)
		if isStale, isDone = true, err == nil; place != before && permanentError(err) == nil {
			return nil
		}
		return err
	}
	for !isDone {
		if err := c.retry(ctx, try); err != nil {
			return err
		}
	}
	return nil
}

// check returns an error if the failback has been aborted meanwhile. If this cluster does not reply, the copy
// continues, because the records being written are correct in any case.
func (c *recordCopier) check(ctx context.Context) error {
	c.mu.Lock()
	now := c.Link.Conn.Clock.Now()
	isDue := now.Sub(c.checkedAt) >= checkEvery
	if isDue {
		c.checkedAt = now
	}
	c.mu.Unlock()
	if !isDue {
		return nil
	}
	c.progress(fmt.Sprintf("%d of %s written", c.written.Load(), units.PluralAs(c.due, "record is", "records are")))
	if status, err := c.Link.Status(ctx); err == nil {
		return checkAttempts(status, c.plan.snapshot.topics)
	}
	return nil
}

func (w Failback) progress(text string) {
	if w.Link.OnProgress != nil {
		w.Link.OnProgress(text)
	}
}

func (p *Plan) recordsDue() (n int64) {
	for _, t := range p.Topics {
		n += t.Records - t.Present
	}
	return n
}
