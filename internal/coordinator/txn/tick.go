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
	// writeLater is how long an id is idle before the log learns that its transaction is complete.
	writeLater = time.Second
	// lookAgain is how often Tick looks whether the log has room again.
	lookAgain = 100 * time.Millisecond
	// leastKeep is how long an id is kept after a load, whatever the wall clock says, unless the setting is less. A
	// producer that comes back after a long outage still learns that its commit has succeeded.
	leastKeep = 10 * time.Minute
)

// Next is the time at which Tick has something to do.
func (m *Machine) Next() (deadline kafka.Timestamp, ok bool) {
	if len(m.queue) == 0 {
		return 0, false
	}
	return max(m.queue[0].due, m.paused), true
}

// Tick does what is due, as far as one batch holds it. Next says when there is more.
func (m *Machine) Tick(now kafka.Timestamp) Effects {
	o := m.begin(now)
	if !o.mayEnd() {
		o.pause()
		return o.finish()
	}
	// These records may use the reserve: an id has at most three of them before it is gone.
	for len(o.queue) > 0 && o.queue[0].due <= now && o.bytes < o.settings.MaxBatchBytes/2 {
		o.fire(o.queue[0])
	}
	return o.finish()
}

// pause only answers the parked calls whose time is over.
func (o *operation) pause() {
	o.paused = o.now + millis(lookAgain)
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
		o.interrupt(e, ByTimeout, e.producer)
	case e.unwritten:
		o.write(e)
		o.rest(e)
	case o.wall-o.moment.Doubted-e.updated >= millis(o.settings.IDExpiration):
		o.record(effect.Record{Key: encodeKey(e.id)})
		o.forget(e)
		return
	default:
		o.rest(e)
	}
	o.schedule(e)
}

// ExpireAfter changes Settings.IDExpiration. A lower one counts as after a load, a higher one when an id is due.
func (m *Machine) ExpireAfter(now kafka.Timestamp, idle time.Duration) Effects {
	o := m.begin(now)
	isLower := idle < m.settings.IDExpiration
	m.settings.IDExpiration = idle
	if !isLower {
		return o.finish()
	}
	for _, e := range m.entries {
		if e.state.idle() && !e.unwritten {
			o.rest(e)
			o.schedule(e)
		}
	}
	return o.finish()
}

// rest sets the deadline of an idle id to its expiry. It goes when that has come and the wall clock agrees.
func (o *operation) rest(e *entry) {
	keep := millis(o.settings.IDExpiration)
	e.deadline = o.now + max(min(max(e.updated+keep-o.wall, millis(leastKeep)), keep), 1)
}

// schedule puts e in its place in the queue. Whatever changes an id ends with it.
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

// queue is a heap of ids by the time at which each is due. The name breaks ties, so that every run is the same.
type queue []*entry

func (q *queue) set(e *entry, due kafka.Timestamp) {
	e.due = due
	if e.place == 0 {
		heap.Push(q, e)
		return
	}
	heap.Fix(q, e.place-1)
}

func (q *queue) cancel(e *entry) {
	if e.place != 0 {
		heap.Remove(q, e.place-1)
	}
}

func (q *queue) Len() int { return len(*q) }

func (q *queue) Less(i, j int) bool {
	a, b := (*q)[i], (*q)[j]
	return a.due < b.due || a.due == b.due && a.id < b.id
}

func (q *queue) Swap(i, j int) {
	h := *q
	h[i], h[j] = h[j], h[i]
	h[i].place, h[j].place = i+1, j+1
}

func (q *queue) Push(x any) {
	e, _ := x.(*entry) // set is the only caller
	*q = append(*q, e)
	e.place = len(*q)
}

func (q *queue) Pop() any {
	last := len(*q) - 1
	e := (*q)[last]
	(*q)[last] = nil
	*q = (*q)[:last]
	e.place = 0
	return e
}
