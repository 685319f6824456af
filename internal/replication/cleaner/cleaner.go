package cleaner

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

// Disk is where the logs lie; *datadir.Dir is the real one.
type Disk interface {
	// Spare is how many bytes compaction may write.
	Spare() (int64, error)
	// Appended is a count that grows while records are written.
	Appended() int64
	Full() bool
}

// Options are what a cleaner is made of. All but Faults are set.
type Options struct {
	Env      env.Env
	Log      *slog.Logger
	Disk     Disk
	Settings func() config.Cleaner
	// Allowed reports whether the feature level allows compaction. Once it is true, it stays so.
	Allowed func() bool
	// Confirmer returns what says when a round may act.
	Confirmer func() Confirmer
	Faults    Faults
}

// Confirmer has the time, and the word of the controller; broker.Confirmer is the real one.
type Confirmer interface {
	Now() (kafka.Timestamp, error)
	Stamp() kafka.Timestamp
	Confirm(ctx context.Context, at kafka.Timestamp) (permit.Confirmed, error)
}

// Cleaner compacts the replicas that it is told of. Its methods are safe for concurrent use.
type Cleaner struct {
	o          Options
	kick       chan struct{}
	counts     counts
	estimating chan struct{} // the turn of Estimate
	known      atomic.Int64  // see now

	mu struct {
		sync.Mutex // never held while a partition is called
		all        map[*partition.Partition]*entry
		stirred    []*entry            // have changed since their last look
		timed      map[*entry]struct{} // have a plan that time changes
		next       kafka.Timestamp     // none of those before then
		due        map[*entry]struct{} // wait for a round, or are in one
		unrolled   map[*entry]struct{} // wait for room to close a segment
		full       bool                // the disk was, at the last look
		running    int
		settings   config.Cleaner // when the cleaner was last woken for them
		paid       time.Time      // until then the throttle is used up
	}
}

// entry is a replica of a compacted topic. It implements partition.Subscriber.
type entry struct {
	c       *Cleaner
	p       *partition.Partition
	stirred atomic.Bool
	state   // guarded by Cleaner.mu
}

// state is what the cleaner remembers of a replica.
type state struct {
	asked       kafka.Offset
	next        kafka.Timestamp // of its plan
	ratio       float64
	since       time.Time // it has been due; zero: it is not
	running     bool
	failures    int  // in a row
	interrupted bool // the last round was
	failure     error
	retry       time.Time // no round begins before
}

// New makes a cleaner that knows no replica.
func New(o Options) *Cleaner {
	c := &Cleaner{o: o, kick: make(chan struct{}, 1), estimating: make(chan struct{}, 1)}
	c.mu.all, c.mu.timed, c.mu.due = map[*partition.Partition]*entry{}, map[*entry]struct{}{}, map[*entry]struct{}{}
	c.mu.unrolled, c.mu.next = map[*entry]struct{}{}, compaction.Never
	return c
}

// Watch tells of a replica that was opened, or may have other settings. It never waits.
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

// Changed implements partition.Subscriber. All but the first change between two looks cost one load.
func (e *entry) Changed(partition.Change) {
	if e.stirred.Load() || e.stirred.Swap(true) {
		return
	}
	e.c.mu.Lock()
	defer e.c.mu.Unlock()
	e.c.mu.stirred = append(e.c.mu.stirred, e)
}

// Waits implements partition.Subscriber.
func (e *entry) Waits() bool { return false }

// ErrNotAllowed is why nothing is compacted in a cluster that was upgraded.
var ErrNotAllowed = errors.New("the upgrade of the cluster is not finalised; see `holdfast cluster upgrade`")

// ErrPaused is why nothing is compacted on a broker that was told so.
var ErrPaused = errors.New("compaction is paused; it needs log.cleaner.enable=true and log.cleaner.threads above 0")

// stopped is why no round runs at all, nil where they do.
func (c *Cleaner) stopped() error {
	switch {
	case !c.o.Allowed():
		return ErrNotAllowed
	case c.o.Settings().Threads == 0:
		return ErrPaused
	}
	return nil
}

// Ask has the records of a replica below an offset compacted as soon as they may be, whatever
// min.cleanable.dirty.ratio says. Report tells when that is done.
func (c *Cleaner) Ask(p *partition.Partition, below kafka.Offset) error {
	if err := c.stopped(); err != nil {
		return err
	}
	below = min(below, p.Log().End())
	c.mu.Lock()
	e := c.mu.all[p]
	if e != nil {
		e.asked, e.retry = max(e.asked, below), time.Time{}
	}
	c.mu.Unlock()
	if e == nil || !p.Config().Compact {
		return ErrNotCompacted
	}
	e.Changed(partition.Altered)
	c.wake()
	return nil
}

// Reconciled tells that the settings may have changed. It never waits.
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

// now is the time that age is measured by. While that is not known it is the last one that was, and at first 0,
// by which nothing is old.
func (c *Cleaner) now() kafka.Timestamp {
	now, err := c.o.Confirmer().Now()
	if err != nil {
		return kafka.Timestamp(c.known.Load())
	}
	c.known.Store(int64(now))
	return now
}

func (c *Cleaner) job(asked kafka.Offset) Job {
	return Job{Settings: c.o.Settings(), Rand: c.o.Env.Rand, Now: c.now, Spare: c.o.Disk.Spare, Asked: asked,
		Stamp: c.o.Confirmer().Stamp, Full: c.o.Disk.Full(), Faults: c.o.Faults}
}

// takeStirred returns the replicas whose plan may have changed.
func (c *Cleaner) takeStirred() []*entry {
	now, full := c.now(), c.o.Disk.Full()
	c.mu.Lock()
	defer c.mu.Unlock()
	list := c.mu.stirred
	if full && !c.mu.full {
		for _, e := range c.mu.all {
			if !e.stirred.Swap(true) {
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
		} else if !e.stirred.Swap(true) {
			list = append(list, e)
		}
	}
	return list
}

// consider makes the plan of a replica, and notes when it has to be looked at again. It reports
// whether somebody waits for that.
func (c *Cleaner) consider(e *entry) (awaited bool) {
	e.stirred.Store(false) // before the look: what changes from here on stirs it again
	c.mu.Lock()
	job, known := c.job(e.asked), c.mu.all[e.p] == e
	c.mu.Unlock()
	if !known {
		return false
	}
	x, err := job.prepare(e.p)
	if (errors.Is(err, ErrNotCompacted) || errors.Is(err, log.ErrClosed)) && c.forget(e) {
		return false
	}
	c.counts.looks.Add(1)
	next := x.plan.Next
	if err != nil {
		next = compaction.Never
	}
	// Nobody tells when a log is closed, or how far a replica has come that is not in sync. The look
	// waits for its time: the end of every round would cause one at all such replicas.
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
	// A segment that cannot be closed makes the round fail, so that it is seen.
	switch due := err == nil && x.plan.Run != "" || errors.Is(err, errNotClosed); {
	case due && e.since.IsZero():
		e.since, c.mu.due[e] = c.o.Env.Clock.Now(), struct{}{}
	case !due && !e.running:
		e.since, e.failures, e.failure = time.Time{}, 0, nil
		delete(c.mu.due, e)
		if e.asked == job.Asked && (x.plan.Dirty >= x.Asked || x.plan.Held == compaction.HeldByLag) {
			e.asked = 0
		}
	}
	return e.asked > 0 && err == nil && e.since.IsZero()
}

// rollWaiting closes the segments that wait for room, as far as there is some, and reports whether any is left.
// The bound is one for all logs, so a pass without room costs one look, however many wait.
func (c *Cleaner) rollWaiting() (left bool) {
	for e := c.anyUnrolled(); e != nil; e = c.anyUnrolled() {
		if !e.p.Log().MayRoll() {
			return true
		}
		if c.consider(e) {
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

// forget drops a replica that is closed, or not compacted any more.
func (c *Cleaner) forget(e *entry) bool {
	closed := errors.Is(e.p.Log().Layout(&compaction.View{}), log.ErrClosed)
	c.mu.Lock()
	if e.running || !closed && e.p.Config().Compact { // Watch has found it still here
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

// takeDue returns the replicas whose rounds begin now: first those that somebody waits for, then
// those that have waited longest. On a full disk, those that give back most for the room they need.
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
		return cmp.Or(cmp.Compare(min(y.asked, 1), min(x.asked, 1)), x.since.Compare(y.since), cmp.Compare(y.ratio, x.ratio))
	})
	list = list[:min(len(list), threads-c.mu.running)]
	for _, e := range list {
		e.running = true
	}
	c.mu.running += len(list)
	return list
}

// The pause after a round that has failed doubles, from log.cleaner.backoff.ms up to retryMost.
const retryMost = 10 * time.Minute

// ended notes how a round has ended.
func (c *Cleaner) ended(e *entry, failure error, interrupted bool) {
	now, backoff := c.o.Env.Clock.Now(), min(c.o.Settings().Backoff, retryMost)
	c.mu.Lock()
	e.running, e.interrupted = false, interrupted
	c.mu.running--
	switch {
	case interrupted:
		e.retry = now.Add(min(backoff, time.Second))
	case failure != nil:
		e.retry = now.Add(min(backoff<<min(e.failures, 16), retryMost))
		e.failures, e.failure = e.failures+1, failure
	default:
		e.since, e.failures, e.failure = time.Time{}, 0, nil
		delete(c.mu.due, e)
	}
	c.mu.Unlock()
	e.Changed(partition.Altered)
	c.wake()
}
