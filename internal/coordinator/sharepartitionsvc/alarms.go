package sharepartitionsvc

import (
	"container/heap"

	"holdfast/internal/protocol/kafka"
)

// alarms is a min-heap of the share-partitions that have timed work, ordered by due time. An alarm may fire too
// early, but never too late.
type alarms []*leaderState

// alarm is the due time of a share-partition and its index in the alarms heap.
type alarm struct {
	at    kafka.Timestamp // at is 0 if the share-partition is not in the heap.
	index int
}

func (a alarms) Len() int           { return len(a) }
func (a alarms) Less(i, j int) bool { return a[i].alarm.at < a[j].alarm.at }

func (a alarms) Swap(i, j int) {
	a[i], a[j] = a[j], a[i]
	a[i].alarm.index, a[j].alarm.index = i, j
}

func (a *alarms) Push(x any) {
	t := x.(*leaderState)
	t.alarm.index = len(*a)
	*a = append(*a, t)
}

func (a *alarms) Pop() any {
	last := len(*a) - 1
	t := (*a)[last]
	(*a)[last], *a = nil, (*a)[:last]
	t.alarm = alarm{}
	return t
}

// scheduleAlarm makes the share-partition's alarm fire no later than the time `at`.
func (t *leaderState) scheduleAlarm(at kafka.Timestamp) {
	d := t.owner.d
	switch {
	case t.alarm.at == 0:
		t.alarm.at = at
		heap.Push(&d.alarms, t)
	case at < t.alarm.at:
		t.alarm.at = at
		heap.Fix(&d.alarms, t.alarm.index)
	default:
		return
	}
	if t.alarm.index == 0 {
		d.wakeRunLoop()
	}
}

func (a *alarms) cancel(t *leaderState) {
	if t.alarm.at != 0 {
		heap.Remove(a, t.alarm.index)
	}
}

// fireAlarms processes every share-partition whose alarm is due, and ends its expired acquisition locks and retry
// backoffs.
func (d *Dispatcher) fireAlarms(now kafka.Timestamp) {
	for len(d.alarms) > 0 && d.alarms[0].alarm.at <= now {
		t := heap.Pop(&d.alarms).(*leaderState)
		t.expire(now)
		t.owner.notifyChanged()
	}
}
