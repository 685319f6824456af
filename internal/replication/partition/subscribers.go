package partition

import (
	"slices"

	"holdfast/internal/protocol/kafka"
)

// Subscriber is notified whenever a fetch of the partition could return a different response, so that fetch
// sessions need not poll unchanged partitions.
type Subscriber interface {
	// Changed is called after the change is visible, with no partition lock held. It must not block.
	Changed(Change)
	// Waits reports whether a fetch is currently waiting for a change. It is used only for diagnostics, and is
	// called under a partition lock.
	Waits() bool
}

// Change is a bit set of the kinds of change to a partition.
type Change uint8

const (
	// Grown means that the log end offset has advanced, which matters only to followers.
	Grown Change = 1 << iota
	// Committed means that the high watermark has advanced.
	Committed
	// Altered is any other change, such as to the role, leader epoch, replica set or log start offset, or a
	// failure.
	Altered
	// Unpushed means that the leader has stopped pushing batches to a follower. While pushing lasts, that
	// follower's fetch ignores Grown and Committed.
	Unpushed
	// Downloaded means that a download of evicted records has ended or stalled, which matters only to consumers.
	Downloaded
)

// IsPushed reports whether push replication conveys the whole change, so that a follower that gets pushes needs no
// fetch response.
func (c Change) IsPushed() bool { return c&^(Grown|Committed) == 0 }

// fetchView is the partition state on which a fetch response depends. Comparing two views shows what to report to
// subscribers.
type fetchView struct {
	start, high, end   kafka.Offset
	stable             kafka.Offset
	everywhere, wanted kafka.Offset
	epoch              kafka.LeaderEpoch
	role               role
	failed, redirects  bool
	suspended          bool
}

// Subscribe registers s for all later changes of the partition. A caller that reads the partition after subscribing
// misses no change.
func (p *Partition) Subscribe(s Subscriber) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.mu.subscribers) == 0 {
		p.mu.shown = p.fetchViewLocked()
	}
	// Appending is safe, because concurrent readers of the old slice do not see the new element.
	p.mu.subscribers = append(p.mu.subscribers, s)
}

// Unsubscribe removes s from the partition's subscribers. A notification that is already in progress may still
// reach s.
func (p *Partition) Unsubscribe(s Subscriber) {
	p.mu.Lock()
	defer p.mu.Unlock()
	// Modify a copy, because another goroutine may be notifying the subscribers in the current slice.
	p.mu.subscribers = slices.DeleteFunc(slices.Clone(p.mu.subscribers), func(x Subscriber) bool { return x == s })
}

func (p *Partition) fetchViewLocked() fetchView {
	return fetchView{start: p.log.Start(), high: p.highLocked(), stable: p.lastStableLocked(), end: p.log.End(),
		everywhere: p.everywhereLocked(), wanted: p.wantedLocked(), role: p.mu.role, epoch: p.mu.epoch, failed: p.mu.failed != nil,
		redirects: p.mustRedirectLocked(), suspended: p.mu.suspended}
}

// release completes a change of the partition. It unlocks p.mu and then notifies the affected waiters and
// subscribers.
func (p *Partition) release(a *after) {
	p.detectChangesLocked(a)
	p.mu.Unlock()
	p.finish(a)
}

// notify sends change c to the subscribers even if no offset has moved, together with any change that it detects.
func (p *Partition) notify(c Change) {
	a := after{change: c}
	p.mu.Lock()
	// Wake consumers, because a repair can move the LSO without moving the high watermark.
	a.wake = p.mu.readers.TakeAll(a.wake)
	p.release(&a)
}

// detectChangesLocked compares the partition with the state last reported to subscribers, and adds the differences
// to a.change. It runs at the end of every change.
func (p *Partition) detectChangesLocked(a *after) {
	if p.mu.hasNewFailure {
		a.failed, p.mu.hasNewFailure = true, false
	}
	if len(p.mu.subscribers) == 0 {
		a.change |= Altered // Stop pushing, because no follower has a fetch session any more.
		Pushes{p}.changedLocked(a)
		return
	}
	was, is := p.mu.shown, p.fetchViewLocked()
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
