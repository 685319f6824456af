package txn

import (
	"container/heap"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

// writeLater is how long an id is idle before the log learns that its transaction is complete.
const writeLater = time.Second

// Next is the time at which Tick has something to do.
func (m *Machine) Next() (deadline kafka.Timestamp, ok bool) {
	if len(m.queue) == 0 {
		return 0, false
	}
	return m.queue[0].due, true
}

// Tick does what is due, as far as one batch holds it. Next says when there is more.
func (m *Machine) Tick(now kafka.Timestamp) Effects {
	o := m.begin(now)
	for len(o.queue) > 0 && o.queue[0].due <= now && o.bytes < o.settings.MaxBatchBytes/2 {
		o.fire(o.queue[0])
	}
	// Each id has at most three such records before it is gone, and the first may be what lets retention free the disk.
	o.effects.Reserve = len(o.effects.Records) > 0
	return o.finish()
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
	case o.expiry-e.updated >= millis(o.settings.IDExpiration):
		o.record(effect.Record{Key: encodeKey(e.id)})
		o.forget(e)
		return
	default:
		o.rest(e)
	}
	o.schedule(e)
}

// rest sets the deadline of an idle id to its expiry. A wall clock that was set back since then only makes Tick look again.
func (o *operation) rest(e *entry) {
	keep := millis(o.settings.IDExpiration)
	e.deadline = o.now + min(max(e.updated+keep-o.expiry, 1), max(keep, 1))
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
