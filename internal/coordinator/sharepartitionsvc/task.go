package sharepartitionsvc

import (
	"time"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Task is work that waits for the disk or for a broker, which may be this broker. Tasks run concurrently.
type Task struct {
	To      kafka.BrokerID
	Purpose peer.Purpose
	// Prepare builds the request, and may read the disk. It returns nil if the task is complete without a request.
	Prepare func() wire.Request
	// OnResponse is called with the response, or with nil if no response arrived.
	OnResponse func(wire.Message)
}

// outbox holds the share-partitions that wait to store their state, to look up their start offset, or to write dead
// letters.
type outbox struct {
	stores, startOffsets, deadLetters []*leaderState
	inFlight                          map[route]int // inFlight counts the outstanding state requests on each route.
	diskTasks                         int           // diskTasks counts the running tasks that read the disk.
}

// diskTasksMax limits the concurrent tasks that read the disk, and thereby the memory used for dead letters.
const diskTasksMax = 16

// idleWake is the interval at which Take is called when nothing is due.
const idleWake = time.Hour

// Take does the work that is due. It returns the tasks that the caller must run, and the delay until Take must be
// called again. Any event that shortens this delay wakes Run.
func (d *Dispatcher) Take() (tasks []*Task, next time.Duration) {
	d.mu.Lock()
	defer d.unlock()
	now := d.now()
	d.fireAlarms(now)
	tasks = d.takeStores(now)
	tasks = d.takeDiskTasks(tasks, &d.outbox.startOffsets, (*leaderState).startOffsetTask)
	tasks = d.takeDiskTasks(tasks, &d.outbox.deadLetters, (*leaderState).deadLetterTask)
	tasks, next = d.takeReservationTasks(tasks, now)
	next = min(next, d.endReservations(now))
	if len(d.alarms) > 0 {
		next = min(next, time.Duration(d.alarms[0].alarm.at-now)*time.Millisecond)
	}
	return tasks, next
}

func (d *Dispatcher) takeDiskTasks(tasks []*Task, list *[]*leaderState, taskOf func(*leaderState) *Task) []*Task {
	for len(*list) > 0 && d.outbox.diskTasks < diskTasksMax {
		t := (*list)[0]
		(*list)[0], *list = nil, (*list)[1:]
		if !t.isCurrent() {
			continue
		}
		if e := taskOf(t); e != nil {
			d.outbox.diskTasks++
			tasks = append(tasks, e)
		}
	}
	return tasks
}

// finishDiskTask ends a task that has read the disk. If the leadership has not ended meanwhile, it calls `then`
// with Dispatcher.mu held.
func (t *leaderState) finishDiskTask(then func(now kafka.Timestamp)) {
	d := t.owner.d
	d.mu.Lock()
	defer d.unlock()
	d.outbox.diskTasks--
	d.wakeRunLoop()
	if t.isCurrent() {
		then(d.now())
		t.owner.notifyChanged()
	}
}

// retryState tracks an operation of a share-partition, such as storing its state, that is retried with one task at
// a time until it succeeds.
type retryState struct {
	why     string          // why describes the last failure.
	since   kafka.Timestamp // since is when the operation began to fail, or 0 if it is not failing.
	retryAt kafka.Timestamp // retryAt is the earliest time for the next attempt.
	code    kafka.ErrorCode // code is the error code of the last failure.
	busy    bool            // busy is true while the operation is in the outbox or running.
}

// enqueue adds the share-partition to an outbox list, unless the operation c is already busy. If c must wait for
// its retry delay, enqueue schedules an alarm instead.
func (t *leaderState) enqueue(c *retryState, list *[]*leaderState, now kafka.Timestamp) {
	switch {
	case c.busy:
	case now < c.retryAt:
		t.scheduleAlarm(c.retryAt)
	default:
		c.busy, *list = true, append(*list, t)
		t.owner.d.wakeRunLoop()
	}
}

// failed records a failure. The next attempt is delayed by half the time for which the operation has been failing,
// but by at least 20 ms and at most one second.
func (c *retryState) failed(now kafka.Timestamp, code kafka.ErrorCode, why string) {
	if c.since == 0 {
		c.since = now
	}
	c.code, c.why, c.busy = code, why, false
	c.retryAt = now + min(max(20, (now-c.since)/2), 1000)
}

func (c *retryState) failedFor(now kafka.Timestamp) kafka.Timestamp {
	if c.since == 0 {
		return 0
	}
	return now - c.since
}

// slowCommitMax is how long, in milliseconds, "not committed yet" responses are put down to a slow disk before the
// operation counts as failing.
const slowCommitMax = 1000

func (c *retryState) isFailing(now kafka.Timestamp) bool {
	return c.since != 0 && (c.code != kafka.ErrRequestTimedOut || c.failedFor(now) >= slowCommitMax)
}

func (c *retryState) isIdle() bool { return !c.busy && c.since == 0 }
