package compactionsvc

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/permit"
)

// Disk is the data directory that holds the logs. *datadir.Dir implements it.
type Disk interface {
	// Spare returns how many bytes compaction may write to the disk.
	Spare() (int64, error)
	// Appended returns a counter that grows whenever records are appended to any log.
	Appended() int64
	Full() bool
}

// Options holds the dependencies of a Cleaner. All fields except Faults are required.
type Options struct {
	Env      env.Env
	Log      *slog.Logger
	Disk     Disk
	Settings func() config.Cleaner
	// Confirmer returns the source of the cluster time and of the controller's confirmation, which a round needs
	// before it removes records.
	Confirmer func() Confirmer
	// Pause is policy.CompactionPause for a replica's topic. It may be nil.
	Pause  func(*partition.Partition) (state, ending string)
	Faults Faults
}

// Confirmer provides the cluster time and asks the controller to confirm that this broker's settings are current.
// broker.Confirmer implements it.
type Confirmer interface {
	Now() (kafka.Timestamp, error)
	Stamp() kafka.Timestamp
	Confirm(ctx context.Context, at kafka.Timestamp) (permit.Confirmed, error)
}

// Cleaner compacts the replicas that are registered with Watch. Its methods are safe for concurrent use.
type Cleaner struct {
	o          Options
	kick       chan struct{}
	counts     counts
	estimating chan struct{} // estimating is a semaphore that lets one Estimate run at a time.
	lastNow    atomic.Int64  // lastNow is the last known cluster time; see now.

	mu struct {
		sync.Mutex // The mutex is never held during a call that takes a partition's lock.
		all        map[*partition.Partition]*entry
		stirred    []*entry            // stirred lists the replicas that have changed since they were last planned.
		timed      map[*entry]struct{} // timed holds the replicas whose compaction plan must be recomputed at a set time.
		next       kafka.Timestamp     // next is the earliest time at which a replica in `timed` needs a new plan.
		due        map[*entry]struct{} // due holds the replicas that are waiting for compaction or being compacted.
		unrolled   map[*entry]struct{} // unrolled holds the replicas whose segment roll waits for the open file limit.
		full       bool                // full is true if the disk was full at the last check.
		running    int
		settings   config.Cleaner // settings are the cleaner settings that Reconciled last saw.
		paid       time.Time      // paid is the time until which the throttle's byte budget is used up.
	}
}

// entry tracks one replica of a compacted topic. It implements partition.Subscriber.
type entry struct {
	c       *Cleaner
	p       *partition.Partition
	changed atomic.Bool
	state   // guarded by Cleaner.mu
}

// state is the cleaner's scheduling state for one replica.
type state struct {
	requested   kafka.Offset
	next        kafka.Timestamp // next is when the replica's plan must be recomputed.
	ratio       float64
	dueSince    time.Time // dueSince is when compaction became due, or zero if it is not due.
	running     bool
	failures    int  // failures counts consecutive failed rounds.
	interrupted bool // interrupted is true if the last round was interrupted.
	failure     error
	retry       time.Time // retry is the earliest time for the next round.
}

// New returns a Cleaner with no registered replicas.
func New(o Options) *Cleaner {
	c := &Cleaner{o: o, kick: make(chan struct{}, 1), estimating: make(chan struct{}, 1)}
	c.mu.all, c.mu.timed, c.mu.due = map[*partition.Partition]*entry{}, map[*entry]struct{}{}, map[*entry]struct{}{}
	c.mu.unrolled, c.mu.next = map[*entry]struct{}{}, compaction.Never
	return c
}

// Watch registers a replica that was just opened or whose settings may have changed. It never blocks.
func (c *Cleaner) Watch(p *partition.Partition) {
	c.mu.Lock()
	e := c.mu.all[p]
	fresh := e == nil && p.Config().Compact
	if fresh {
		e = &entry{c: c, p: p}
		c.mu.all[p] = e
	}
	c.mu.Unlock()
	if fresh {
		p.Subscribe(e)
	}
	if e != nil {
		e.Changed(partition.Altered)
	}
}

// Changed implements partition.Subscriber and queues the replica for a new compaction plan. While the replica is
// queued, further calls cost only one atomic load.
func (e *entry) Changed(partition.Change) {
	if e.changed.Load() || e.changed.Swap(true) {
		return
	}
	e.c.mu.Lock()
	defer e.c.mu.Unlock()
	e.c.mu.stirred = append(e.c.mu.stirred, e)
}

// Waits implements partition.Subscriber.
func (e *entry) Waits() bool { return false }

// ErrPaused reports that the broker's settings disable compaction.
var ErrPaused = errors.New("compaction is paused; it needs log.cleaner.enable=true and log.cleaner.threads above 0")

// stopped returns the reason why compaction is disabled on this broker, or nil if it is enabled.
func (c *Cleaner) stopped() error {
	if c.o.Settings().Threads == 0 {
		return ErrPaused
	}
	return nil
}

// Request schedules compaction of the replica's records below the given offset as soon as possible, regardless of
// min.cleanable.dirty.ratio. Report shows when it has finished.
func (c *Cleaner) Request(p *partition.Partition, below kafka.Offset) error {
	if err := c.stopped(); err != nil {
		return err
	}
	below = min(below, p.Log().End())
	c.mu.Lock()
	e := c.mu.all[p]
	if e != nil {
		e.requested, e.retry = max(e.requested, below), time.Time{}
	}
	c.mu.Unlock()
	if e == nil || !p.Config().Compact {
		return ErrNotCompacted
	}
	e.Changed(partition.Altered)
	c.wake()
	return nil
}

// Reconciled wakes the cleaner if its settings have changed. It never blocks.
func (c *Cleaner) Reconciled() {
	now := c.o.Settings()
	c.mu.Lock()
	defer c.mu.Unlock()
	if now != c.mu.settings {
		c.mu.settings = now
		c.wake()
	}
}

func (c *Cleaner) wake() { clock.Signal(c.kick) }

// now returns the cluster time by which record age is measured. While the cluster time is unknown, it returns the
// last known value. That value starts at 0, so that no record counts as old.
func (c *Cleaner) now() kafka.Timestamp {
	now, err := c.o.Confirmer().Now()
	if err != nil {
		return kafka.Timestamp(c.lastNow.Load())
	}
	c.lastNow.Store(int64(now))
	return now
}

func (c *Cleaner) job(requested kafka.Offset) Job {
	return Job{Settings: c.o.Settings(), Rand: c.o.Env.Rand, Now: c.now, WritableBytes: c.o.Disk.Spare, Requested: requested,
		Stamp: c.o.Confirmer().Stamp, Full: c.o.Disk.Full(), Faults: c.o.Faults}
}

// takeChanged dequeues the replicas that need a new compaction plan, because they changed, their planned time has
// come, or the disk has just become full.
func (c *Cleaner) takeChanged() []*entry {
	now, full := c.now(), c.o.Disk.Full()
	c.mu.Lock()
	defer c.mu.Unlock()
	list := c.mu.stirred
	if full && !c.mu.full {
		for _, e := range c.mu.all {
			if !e.changed.Swap(true) {
				list = append(list, e)
			}
		}
	}
	c.mu.full = full
	if c.mu.stirred = nil; now < c.mu.next {
		return list
	}
	c.mu.next = compaction.Never
	for e := range c.mu.timed {
		if e.next > now {
			c.mu.next = min(c.mu.next, e.next)
		} else if !e.changed.Swap(true) {
			list = append(list, e)
		}
	}
	return list
}

// replan recomputes a replica's compaction plan and schedules the next check. It reports whether a requested
// compaction is pending but not yet due.
func (c *Cleaner) replan(e *entry) (awaited bool) {
	e.changed.Store(false) // Clear the flag before planning, so that any later change queues the replica again.
	c.mu.Lock()
	job, known := c.job(e.requested), c.mu.all[e.p] == e
	c.mu.Unlock()
	if !known {
		return false
	}
	x, err := job.prepare(e.p)
	if (errors.Is(err, ErrNotCompacted) || errors.Is(err, log.ErrClosed)) && c.forget(e) {
		return false
	}
	c.counts.plans.Add(1)
	next := x.plan.Next
	if err != nil {
		next = compaction.Never
	}
	// No notification arrives when a log is closed or an out-of-sync replica makes progress, so such replicas are
	// polled. The poll uses a timer, because otherwise every finished round would replan all of them.
	if err != nil || x.behind != kafka.NoBroker {
		next = min(next, c.now()+kafka.Timestamp(job.Settings.Backoff.Milliseconds()/2))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if delete(c.mu.unrolled, e); x.rollWaits {
		c.mu.unrolled[e] = struct{}{}
	}
	delete(c.mu.timed, e)
	if e.next, e.ratio = next, x.plan.Ratio(); e.next != compaction.Never {
		c.mu.timed[e], c.mu.next = struct{}{}, min(c.mu.next, e.next)
	}
	// If the active segment cannot be rolled, schedule a round anyway, so that the failure is reported.
	switch due := err == nil && x.plan.Run != "" || errors.Is(err, errNotClosed); {
	case due && e.dueSince.IsZero():
		e.dueSince, c.mu.due[e] = c.o.Env.Clock.Now(), struct{}{}
	case !due && !e.running:
		e.dueSince, e.failures, e.failure = time.Time{}, 0, nil
		delete(c.mu.due, e)
		if e.requested == job.Requested && (x.plan.Dirty >= x.RequestedEnd || x.plan.Held == compaction.HeldByLag) {
			e.requested = 0
		}
	}
	return e.requested > 0 && err == nil && e.dueSince.IsZero()
}

// rollWaiting rolls the segments that were waiting for the open file limit, as far as the limit allows, and reports
// whether any still wait. All logs share the limit, so it stops at the first log that may not roll.
func (c *Cleaner) rollWaiting() (left bool) {
	for e := c.anyUnrolled(); e != nil; e = c.anyUnrolled() {
		if !e.p.Log().MayRoll() {
			return true
		}
		if c.replan(e) {
			e.Changed(0)
			c.wake()
		}
	}
	return false
}

func (c *Cleaner) anyUnrolled() *entry {
	c.mu.Lock()
	defer c.mu.Unlock()
	for e := range c.mu.unrolled {
		return e
	}
	return nil
}

// forget unregisters a replica whose log is closed or whose topic is no longer compacted, and reports whether it
// did.
func (c *Cleaner) forget(e *entry) bool {
	closed := errors.Is(e.p.Log().Layout(&compaction.View{}), log.ErrClosed)
	c.mu.Lock()
	// Check under the lock, because a concurrent Watch may have seen the entry and relies on it.
	if e.running || !closed && e.p.Config().Compact {
		c.mu.Unlock()
		return false
	}
	delete(c.mu.all, e.p)
	delete(c.mu.timed, e)
	delete(c.mu.unrolled, e)
	delete(c.mu.due, e)
	c.mu.Unlock()
	e.p.Unsubscribe(e)
	return true
}

// takeDue returns the replicas to compact now, and marks them as running. Requested compactions come first, then
// the replicas that have waited longest. On a full disk, the highest dirty ratio comes first, because it frees the
// most space for the space that it needs.
func (c *Cleaner) takeDue() (list []*entry) {
	now, full, threads := c.o.Env.Clock.Now(), c.o.Disk.Full(), c.o.Settings().Threads
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.running >= threads {
		return nil
	}
	for e := range c.mu.due {
		if !e.running && !e.retry.After(now) {
			list = append(list, e)
		}
	}
	slices.SortFunc(list, func(x, y *entry) int {
		if full {
			return cmp.Compare(y.ratio, x.ratio)
		}
		return cmp.Or(cmp.Compare(min(y.requested, 1), min(x.requested, 1)), x.dueSince.Compare(y.dueSince), cmp.Compare(y.ratio, x.ratio))
	})
	list = list[:min(len(list), threads-c.mu.running)]
	for _, e := range list {
		e.running = true
	}
	c.mu.running += len(list)
	return list
}

// retryBackoffMax caps the delay after a failed compaction round. The delay starts at log.cleaner.backoff.ms and
// doubles with each failure.
const retryBackoffMax = 10 * time.Minute

// finishRound records the outcome of a compaction round and sets the retry time after a failure or interruption.
func (c *Cleaner) finishRound(e *entry, failure error, interrupted bool) {
	now, backoff := c.o.Env.Clock.Now(), min(c.o.Settings().Backoff, retryBackoffMax)
	c.mu.Lock()
	e.running, e.interrupted = false, interrupted
	c.mu.running--
	switch {
	case interrupted:
		e.retry = now.Add(min(backoff, time.Second))
	case failure != nil:
		e.retry = now.Add(min(backoff<<min(e.failures, 16), retryBackoffMax))
		e.failures, e.failure = e.failures+1, failure
	default:
		e.dueSince, e.failures, e.failure = time.Time{}, 0, nil
		delete(c.mu.due, e)
	}
	c.mu.Unlock()
	e.Changed(partition.Altered)
	c.wake()
}
