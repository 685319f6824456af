package walltime

import (
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

const (
	// alike is how near to the median a broker goes by its own clock, which is the smoother one: the median moves
	// with the delay of every heartbeat.
	alike = time.Second
	// apart is from which difference an operator is warned, and for how long a broker may wait for its first median.
	apart = time.Minute
)

// ErrNoMedian says why nothing may expire by age.
var ErrNoMedian = errors.New("the controller has not heard the clocks of all live brokers yet")

// ErrForgotten is another reason.
var ErrForgotten = errors.New("holdfast.last-run was damaged, so this broker cannot tell whether the clocks have jumped since its last " +
	"run. Check them: they count an hour after its start, or after a clean stop and start")

// Clock is a broker's view of the time of the cluster. It is safe for concurrent use.
type Clock struct {
	clock    clock.Clock
	log      *slog.Logger
	required func() bool
	began    time.Time
	calendar clock.Calendar
	last     atomic.Pointer[answer] // nil: no median yet
	other    atomic.Pointer[answer] // see HeardOne
	floor    atomic.Pointer[floor]  // nil: none is known
	forgot   atomic.Bool            // see Forget
	// beforeStop is the time before a stop of over shortStop; nil: there was none.
	beforeStop atomic.Pointer[floor]
}

// answer is a median that was true at some moment between sent and received.
type answer struct {
	Median
	sent, received time.Time
}

// New makes a clock that has heard no median. required reports whether every broker tells what its clock says.
// Until then a broker without a median goes by its own.
func New(c clock.Clock, log *slog.Logger, required func() bool) *Clock {
	t := &Clock{clock: c, log: log, required: required, began: c.Now()}
	t.Read() // a leap is seen from the first look on
	return t
}

// Read is what this broker tells the controller.
func (c *Clock) Read() Reading {
	shown, believed, leapt := c.calendar.Look(c.clock)
	if leapt > 0 {
		c.log.Warn("the system clock was set forward: retention ignores the new time for a day; "+
			"correct the clock, or restart this broker if it is correct now", "ahead", leapt.Round(time.Second), "for", clock.LeapTrust)
	}
	at := kafka.Timestamp(believed.UnixMilli())
	return Reading{Shown: c.shown(shown), Believed: at, Held: c.held(at, shown)}
}

// shown is what this broker's clock says, unless it was set back.
func (c *Clock) shown(now time.Time) kafka.Timestamp {
	return c.floor.Load().lift(kafka.Timestamp(now.UnixMilli()), now)
}

// Heard takes the controller's answer to what was sent at a time.
func (c *Clock) Heard(m Median, sent time.Time) { c.last.Store(&answer{m, sent, c.clock.Now()}) }

// HeardOne takes the Stamp of one other broker. Until there is a median, the later of the two stamps.
func (c *Clock) HeardOne(stamp kafka.Timestamp, sent time.Time) {
	c.other.Store(&answer{Median: Median{Stamp: stamp}, sent: sent})
}

// Now is the time that age is measured by. With an error it is this broker's own, and nothing may be deleted by it.
func (c *Clock) Now() (kafka.Timestamp, error) {
	now, held, err := c.judge()
	return now - held, err
}

// judge is Now, with the part that a stop holds back set apart.
func (c *Clock) judge() (now, held kafka.Timestamp, err error) {
	own, a := c.Read(), c.last.Load()
	switch {
	case c.forgot.Load() && c.clock.Since(c.began) < stopTrust:
		return own.Believed, own.Held, ErrForgotten
	case a != nil:
		return nearest(own.Believed, a.Judge+millis(c.clock.Since(a.received))), a.Held, nil // a slow answer makes it earlier
	case c.required():
		return own.Believed, own.Held, ErrNoMedian
	}
	return own.Believed, own.Held, nil
}

// Stamp is the time that is stored with what is written now. now is what the clock has just said.
func (c *Clock) Stamp(now time.Time) kafka.Timestamp {
	own := c.shown(now)
	if a := c.last.Load(); a != nil {
		return nearest(own, a.Stamp+millis(now.Sub(a.sent))) // a slow answer makes it later
	}
	if a := c.other.Load(); a != nil {
		return max(own, nearest(own, a.Stamp+millis(now.Sub(a.sent))))
	}
	return own
}

// RecordTime is what the timestamps of new records are checked against, and their LogAppendTime: this broker's own
// time, as far as it lies between the two middle clocks. By Stamp, one clock of two that is a month ahead would make
// the other broker refuse correct producers. now is what the clock has just said.
func (c *Clock) RecordTime(now time.Time) kafka.Timestamp {
	own, a := c.shown(now), c.last.Load()
	if a == nil {
		return own
	}
	earliest, latest := a.Judge+millis(now.Sub(a.received)), a.Stamp+millis(now.Sub(a.sent))
	return nearest(own, min(max(own, earliest), latest))
}

func nearest(own, median kafka.Timestamp) kafka.Timestamp {
	if max(own-median, median-own) < millis(alike) {
		return own
	}
	return median
}

// Warning says what an operator has to know of this broker's clock; it is empty where that is nothing.
func (c *Clock) Warning() string {
	now, _, err := c.judge()
	a := c.last.Load()
	switch {
	case errors.Is(err, ErrForgotten), err != nil && c.clock.Since(c.began) > apart:
		return "nothing expires and nothing is compacted here: " + err.Error()
	case a == nil:
		return ""
	}
	own := c.clock.Now()
	if reached := c.floor.Load().lift(now, own); reached != now {
		return fmt.Sprintf("the time that retention goes by is %v earlier than one that this broker has seen. For a day, new records are "+
			"dated by the later time, and stay so much longer. Correct the clocks; if they are right now, stop this broker and "+
			"delete holdfast.last-run in its data directory", (time.Duration(reached-now) * time.Millisecond).Round(time.Minute))
	}
	off, side := time.Duration(kafka.Timestamp(own.UnixMilli())-now)*time.Millisecond, "ahead of"
	if off < 0 {
		off, side = -off, "behind"
	}
	if off < apart {
		return ""
	}
	text := fmt.Sprintf("this broker's clock is %v %s the time that retention goes by, %s, which is that of broker %d",
		off.Round(time.Second), side, time.UnixMilli(int64(now)).UTC().Format(time.RFC3339), a.Of)
	if r := c.Read(); r.Believed < kafka.Timestamp(own.UnixMilli()) {
		text += ". It was set forward, or the broker was stopped for over a day. If it is right, it counts a day after it was set, " +
			"or an hour after a start"
	}
	return text
}
