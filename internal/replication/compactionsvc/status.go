package compactionsvc

import (
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/compaction"
)

// lateAfter is how long a due compaction may wait to start before the replica is reported as late.
const lateAfter = 15 * time.Minute

// Report returns the compaction status of a replica. The second result is false if the topic is not compacted.
func (c *Cleaner) Report(p *partition.Partition) (compaction.Report, bool) {
	var e state
	c.mu.Lock()
	if known := c.mu.all[p]; known != nil {
		e = known.state
	}
	job := c.job(e.requested)
	c.mu.Unlock()
	x, held := job.assess(p, maxOffset)
	if !p.Config().Compact {
		return compaction.Report{}, false
	}
	last := x.Ledger.Last
	s := compaction.Report{Cleaned: x.plan.Dirty, CleanBytes: x.plan.CleanBytes, DirtyBytes: x.plan.DirtyBytes, HeldBytes: x.plan.HeldBytes,
		LastRound: last.At, Took: last.Millis, Keys: last.Keys, Tombstones: last.Tombstones, Removed: last.Removed}
	if stopped := c.stopped(); stopped != nil {
		held = stopped
	}
	var paused, ending string
	if c.o.Pause != nil && p.Config().MinCompactionLagMs == math.MaxInt64 { // The cleaner sees a pause only as this lag.
		paused, ending = c.o.Pause(p)
	}
	if paused != "" {
		s.Pause = paused + ". " + ending
	}
	switch _, unknown := c.o.Confirmer().Now(); {
	case held != nil:
		s.Stuck, s.State = true, held.Error()
	case unknown != nil: // The cluster time is unknown briefly after each start. The health check warns if that persists.
		s.Busy, s.State = true, "compaction waits: "+unknown.Error()
	case e.running:
		s.Busy, s.State = true, "a round is running"
	case e.failure != nil:
		s.Stuck, s.State = !e.retry.IsZero(), fmt.Sprintf("the last round failed, and is tried again: %v", e.failure)
		s.Busy = !s.Stuck
	case paused != "":
		s.State = paused
	case x.plan.Run != "":
		s.Busy, s.State = true, "a round is due: "+x.plan.Run
	case x.plan.Dirty < x.RequestedEnd && x.plan.Held != compaction.HeldByLag:
		s.Busy, s.State = true, "a round waits for "+x.plan.Held
	default:
		s.State = x.idleReason(p.Config().MinDirtyRatio)
	}
	return s, true
}

// idleReason explains to the operator why no compaction is due.
func (x *assessment) idleReason(ratio float64) string {
	switch p := &x.plan; {
	case p.Unreaped && x.behind != kafka.NoBroker:
		return fmt.Sprintf("tombstones stay until broker %d has compacted up to them, and delete.retention.ms more", x.behind)
	case p.Unreaped:
		return "tombstones stay until every replica has compacted up to them, and delete.retention.ms more"
	case p.DirtyBytes > 0:
		return fmt.Sprintf("%.0f %% are dirty, and min.cleanable.dirty.ratio is %.0f %%", 100*p.Ratio(), 100*ratio)
	case p.HeldBytes > 0:
		return "waits for " + p.Held
	}
	return "clean"
}

func (c *Cleaner) isLate(e *state) bool {
	return e.failure != nil || (!e.running || e.interrupted) && !e.dueSince.IsZero() && c.o.Env.Clock.Since(e.dueSince) > lateAfter
}

// Late returns the replicas whose compaction has failed or has been due for too long. It visits only replicas that
// are due.
func (c *Cleaner) Late() (list []*partition.Partition) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for e := range c.mu.due {
		if c.isLate(&e.state) {
			list = append(list, e.p)
		}
	}
	return list
}

type counts struct {
	rounds, failedRounds, failedReceipts          atomic.Int64
	cleaned, bytes, kept, removed, reaped, millis atomic.Int64
	plans                                         atomic.Int64
}

func (n *counts) add(s compaction.Summary) {
	n.rounds.Add(1)
	n.cleaned.Add(s.Before)
	n.kept.Add(s.Records)
	n.removed.Add(s.Removed)
	n.reaped.Add(s.Reaped)
	n.millis.Add(s.Millis)
}

// Counts holds the cleaner's statistics since the broker started.
type Counts struct {
	// Rounds counts the completed compaction rounds. FailedReceipts counts rounds whose output failed verification,
	// and FailedRounds counts rounds that failed for another reason.
	Rounds, FailedRounds, FailedReceipts int64
	// These are totals of the completed rounds. Bytes is the log size before compaction. Kept and Removed count
	// records, and Reaped counts removed tombstones.
	Bytes, Kept, Removed, Reaped int64
	Took                         time.Duration
	Moved                        int64 // Moved is the number of bytes read and written.
	Plans                        int64 // Plans counts the compaction plans computed in the background.
	Due, Late                    int   // Due and Late are the current numbers of due and late replicas.
}

// Counts returns the counters.
func (c *Cleaner) Counts() Counts {
	n, late := &c.counts, len(c.Late())
	c.mu.Lock()
	defer c.mu.Unlock()
	return Counts{Rounds: n.rounds.Load(), FailedRounds: n.failedRounds.Load(), FailedReceipts: n.failedReceipts.Load(),
		Bytes: n.cleaned.Load(), Kept: n.kept.Load(), Removed: n.removed.Load(), Reaped: n.reaped.Load(),
		Took: time.Duration(n.millis.Load()) * time.Millisecond, Moved: n.bytes.Load(), Plans: n.plans.Load(), Due: len(c.mu.due),
		Late: late}
}
