package txn

import (
	"container/heap"
	"slices"
	"strings"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

const (
	// completeWriteDelay is how long a transactional id must be idle before the Complete state of its last
	// transaction is written to the log.
	completeWriteDelay = time.Second
	// roomRetryDelay is how often Tick checks whether a log that rejected records accepts them again.
	roomRetryDelay = 100 * time.Millisecond
	// minKeepAfterLoad is how long a transactional id is kept after a coordinator load regardless of its age,
	// unless Settings.IDExpiration is shorter. A producer that returns after a long outage can then still learn
	// that its commit succeeded.
	minKeepAfterLoad = 10 * time.Minute
)

// Next returns the time at which Tick next has work to do. ok is false if nothing is scheduled.
func (m *Machine) Next() (deadline kafka.Timestamp, ok bool) {
	if len(m.queue) == 0 {
		return 0, false
	}
	return max(m.queue[0].due, m.pausedUntil), true
}

// Tick handles the transaction timeouts, delayed writes, id expiries and parked calls that are due, as far as one
// batch has room. Next reports when more work is due.
func (m *Machine) Tick(now kafka.Timestamp) Effects {
	o := m.begin(now)
	if !o.mayEnd() {
		o.pause()
		return o.finish()
	}
	// These records may use the reserved disk space, because Tick writes at most three records for an id before the
	// id is deleted.
	for len(o.queue) > 0 && o.queue[0].due <= now && o.bytes < o.settings.MaxBatchBytes/2 {
		o.fire(o.queue[0])
	}
	return o.finish()
}

// pause replaces the work of Tick while the log accepts no records. It only replies to parked calls that have timed
// out, and schedules another attempt.
func (o *operation) pause() {
	o.pausedUntil = o.now + millis(roomRetryDelay)
	var waiting []*entry
	for e := range o.busy {
		if len(e.parked) > 0 {
			waiting = append(waiting, e)
		}
	}
	slices.SortFunc(waiting, func(a, b *entry) int { return strings.Compare(a.id, b.id) })
	for _, e := range waiting {
		o.resume(e)
		o.schedule(e)
	}
}

func (o *operation) fire(e *entry) {
	switch {
	case e.trust == inDoubt:
		o.write(e)
	case e.state.Ending():
		o.resume(e)
	case e.state == Ongoing:
		o.abortAndFence(e, ByTimeout, e.producer)
	case e.unwritten:
		o.write(e)
		o.scheduleExpiry(e)
	case o.wall-o.moment.UntrustedTime-e.updated >= millis(o.settings.IDExpiration):
		o.record(effect.Record{Key: encodeKey(e.id)})
		o.forget(e)
		return
	default:
		o.scheduleExpiry(e)
	}
	o.schedule(e)
}

// SetIDExpiration changes Settings.IDExpiration. A lower value reschedules all idle ids at once, with the same
// minimum delay as after a load. A higher value takes effect for each id when its old deadline comes.
func (m *Machine) SetIDExpiration(now kafka.Timestamp, idle time.Duration) Effects {
	o := m.begin(now)
	isLower := idle < m.settings.IDExpiration
	m.settings.IDExpiration = idle
	if !isLower {
		return o.finish()
	}
	for _, e := range m.entries {
		if e.state.idle() && !e.unwritten {
			o.scheduleExpiry(e)
			o.schedule(e)
		}
	}
	return o.finish()
}

// scheduleExpiry sets the deadline of an idle transactional id to its expiry time. Tick deletes the id once the
// deadline has passed and the id is also old enough by the wall clock.
func (o *operation) scheduleExpiry(e *entry) {
	keep := millis(o.settings.IDExpiration)
	e.deadline = o.now + max(min(max(e.updated+keep-o.wall, millis(minKeepAfterLoad)), keep), 1)
}

// schedule updates the position of the entry e in the deadline heap. Every operation that changes a transactional
// id must call schedule at the end.
func (o *operation) schedule(e *entry) {
	switch {
	case e.trust == inDoubt && e.unwritten:
		o.queue.set(e, o.now)
	case e.trust == inDoubt, e.state.Ending() && len(e.parked) == 0:
		o.queue.cancel(e)
	case e.state.Ending():
		due := e.parked[0].until
		for _, c := range e.parked {
			due = min(due, c.until)
		}
		o.queue.set(e, due)
	default:
		o.queue.set(e, e.deadline)
	}
}

// deadlineHeap is a heap of transactional ids, ordered by the time at which each is due. Ties are broken by the id,
// so that the order is deterministic.
type deadlineHeap []*entry

func (q *deadlineHeap) set(e *entry, due kafka.Timestamp) {
	e.due = due
	if e.heapIndex == 0 {
		heap.Push(q, e)
		return
	}
	heap.Fix(q, e.heapIndex-1)
}

func (q *deadlineHeap) cancel(e *entry) {
	if e.heapIndex != 0 {
		heap.Remove(q, e.heapIndex-1)
	}
}

func (q *deadlineHeap) Len() int { return len(*q) }

func (q *deadlineHeap) Less(i, j int) bool {
	a, b := (*q)[i], (*q)[j]
	return a.due < b.due || a.due == b.due && a.id < b.id
}

func (q *deadlineHeap) Swap(i, j int) {
	h := *q
	h[i], h[j] = h[j], h[i]
	h[i].heapIndex, h[j].heapIndex = i+1, j+1
}

func (q *deadlineHeap) Push(x any) {
	e, _ := x.(*entry) // the assertion cannot fail, because only the method set pushes entries
	*q = append(*q, e)
	e.heapIndex = len(*q)
}

func (q *deadlineHeap) Pop() any {
	last := len(*q) - 1
	e := (*q)[last]
	(*q)[last] = nil
	*q = (*q)[:last]
	e.heapIndex = 0
	return e
}
