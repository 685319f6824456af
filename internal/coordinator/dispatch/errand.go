package dispatch

import (
	"time"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Errand is work that waits for a disk or a broker, which may be this one. Errands run side by side.
type Errand struct {
	To      kafka.BrokerID
	Purpose peer.Purpose
	// Prepare makes the request. It may read the disk. Nil: the errand is done.
	Prepare func() wire.Request
	// Answered takes the response, or nil if none has come.
	Answered func(wire.Message)
}

// outbox has the terms whose chores wait for their turn.
type outbox struct {
	stores, proposals, letters []*term
	underWay                   map[route]int // requests with states
	reading                    int           // errands that read the disk
}

// readingMax bounds the errands that read the disk, and with them the memory of dead letters.
const readingMax = 16

// idleWake is how often Take is called although nothing is due.
const idleWake = time.Hour

// Take does what is due, and returns the errands to run and when to call it again. Whatever makes that earlier wakes Run.
func (d *Dispatcher) Take() (errands []*Errand, next time.Duration) {
	d.mu.Lock()
	defer d.unlock()
	now := d.now()
	d.ring(now)
	errands = d.takeStores(now)
	errands = d.takeReading(errands, &d.outbox.proposals, (*term).proposal)
	errands = d.takeReading(errands, &d.outbox.letters, (*term).post)
	errands, next = d.takeSolos(errands, now)
	next = min(next, d.endReservations(now))
	if len(d.alarms) > 0 {
		next = min(next, time.Duration(d.alarms[0].alarm.at-now)*time.Millisecond)
	}
	return errands, next
}

func (d *Dispatcher) takeReading(errands []*Errand, list *[]*term, errandOf func(*term) *Errand) []*Errand {
	for len(*list) > 0 && d.outbox.reading < readingMax {
		t := (*list)[0]
		(*list)[0], *list = nil, (*list)[1:]
		if !t.isCurrent() {
			continue
		}
		if e := errandOf(t); e != nil {
			d.outbox.reading++
			errands = append(errands, e)
		}
	}
	return errands
}

// afterReading ends such an errand. then is called under the lock, if the term has lasted.
func (t *term) afterReading(then func(now kafka.Timestamp)) {
	d := t.of.d
	d.mu.Lock()
	defer d.unlock()
	d.outbox.reading--
	d.poke()
	if t.isCurrent() {
		then(d.now())
		t.of.stir()
	}
}

// chore is something that a term does through errands, one at a time, until it succeeds.
type chore struct {
	why   string          // it has failed the last time
	since kafka.Timestamp // it has been failing; 0: it has not
	again kafka.Timestamp // when it may be tried
	code  kafka.ErrorCode // of the last failure
	busy  bool            // it is in the outbox, or under way
}

// begin puts a chore into the outbox, unless it is there or has to pause.
func (t *term) begin(c *chore, list *[]*term, now kafka.Timestamp) {
	switch {
	case c.busy:
	case now < c.again:
		t.ringBy(c.again)
	default:
		c.busy, *list = true, append(*list, t)
		t.of.d.poke()
	}
}

// failed pauses a chore for half as long as it has been failing, from 20 ms to a second.
func (c *chore) failed(now kafka.Timestamp, code kafka.ErrorCode, why string) {
	if c.since == 0 {
		c.since = now
	}
	c.code, c.why, c.busy = code, why, false
	c.again = now + min(max(20, (now-c.since)/2), 1000)
}

func (c *chore) failedFor(now kafka.Timestamp) kafka.Timestamp {
	if c.since == 0 {
		return 0
	}
	return now - c.since
}

// slowMax is for how long "not committed yet" is only a slow disk, in milliseconds.
const slowMax = 1000

func (c *chore) isFailing(now kafka.Timestamp) bool {
	return c.since != 0 && (c.code != kafka.ErrRequestTimedOut || c.failedFor(now) >= slowMax)
}

func (c *chore) isIdle() bool { return !c.busy && c.since == 0 }
