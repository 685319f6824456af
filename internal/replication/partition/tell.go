package partition

import (
	"slices"

	"holdfast/internal/protocol/kafka"
)

// Subscriber is told whenever a fetch could get another answer than before, so that nobody has
// to look at partitions of which there is nothing to say.
type Subscriber interface {
	// Changed is called after the change can be seen, without any lock of the partition, and
	// never waits.
	Changed(Change)
	// Waits reports whether a fetch waits for that. It is called under a lock of the partition,
	// for people who look.
	Waits() bool
}

// Change says what has changed.
type Change uint8

const (
	// Grown: the log is longer, which only followers read.
	Grown Change = 1 << iota
	// Committed: the high watermark has moved.
	Committed
	// Altered is everything else: the role, its epoch, who belongs to it, the start of the
	// log, a failure.
	Altered
	// Unpushed: the pushing to a follower has ended. While it lasts, Grown and Committed are no news to that follower's fetch.
	Unpushed
)

// IsPushed reports whether pushes tell a follower all of the change.
func (c Change) IsPushed() bool { return c&^(Grown|Committed) == 0 }

// face is what the answer to a fetch depends on, and what subscribers were told of last.
type face struct {
	start, high, end   kafka.Offset
	stable             kafka.Offset
	everywhere, wanted kafka.Offset
	epoch              kafka.LeaderEpoch
	role               role
	failed, stranded   bool
}

// Subscribe has s told of every change from here on. Who reads after it misses none.
func (p *Partition) Subscribe(s Subscriber) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.mu.subscribers) == 0 {
		p.mu.shown = p.faceLocked()
	}
	p.mu.subscribers = append(p.mu.subscribers, s) // who reads the list as it was does not see this
}

// Unsubscribe ends that. Whoever is telling s at this moment may still do so.
func (p *Partition) Unsubscribe(s Subscriber) {
	p.mu.Lock()
	defer p.mu.Unlock()
	// In another list: somebody may be telling those on this one.
	p.mu.subscribers = slices.DeleteFunc(slices.Clone(p.mu.subscribers), func(x Subscriber) bool { return x == s })
}

func (p *Partition) faceLocked() face {
	return face{start: p.log.Start(), high: p.highLocked(), stable: p.lastStableLocked(), end: p.log.End(),
		everywhere: p.everywhereLocked(), wanted: p.wantedLocked(), role: p.mu.role, epoch: p.mu.epoch, failed: p.mu.failed != nil,
		stranded: p.isStrandedLocked()}
}

// release ends a change of the partition: it unlocks mu and tells everybody who waits for what
// has changed, or is to hear of it.
func (p *Partition) release(a *after) {
	p.noticeLocked(a)
	p.mu.Unlock()
	p.finish(a)
}

// tell has subscribers hear of what does not show in the marks, and of what does.
func (p *Partition) tell(c Change) {
	a := after{change: c}
	p.mu.Lock()
	a.wake = p.mu.readers.TakeAll(a.wake) // a repair moves the last stable offset without the high watermark
	p.release(&a)
}

// noticeLocked finds out what subscribers are to hear. Every change of the partition ends with it.
func (p *Partition) noticeLocked(a *after) {
	if len(p.mu.subscribers) == 0 {
		a.change |= Altered // no session is left that pushes would stand in for
		Pushes{p}.changedLocked(a)
		return
	}
	was, is := p.mu.shown, p.faceLocked()
	p.mu.shown = is
	if is.end > was.end {
		a.change, was.end = a.change|Grown, is.end
	}
	if is.high > was.high {
		a.change, was.high, was.stable = a.change|Committed, is.high, is.stable
	}
	if was != is {
		a.change |= Altered
	}
	Pushes{p}.changedLocked(a)
	a.subscribers = p.mu.subscribers
}
