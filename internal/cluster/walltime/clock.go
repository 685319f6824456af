package walltime

import (
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

const (
	// ownClockTolerance is how close to the median a broker's own clock must be for the broker to use its own
	// clock. The own clock is smoother, because the median varies with the delay of every heartbeat.
	ownClockTolerance = time.Second
	// skewWarning is the difference from the cluster time at which the operator is warned. It is also how long a
	// broker may lack its first median before a warning.
	skewWarning = time.Minute
)

// ErrNoMedian means that the cluster time is not known yet, so nothing may expire by age.
var ErrNoMedian = errors.New("the controller has not heard the clocks of all live brokers yet")

// ErrLastRunUnknown means that the time stored by the broker's previous run could not be read, so nothing may
// expire by age for now.
var ErrLastRunUnknown = errors.New(
	"holdfast.last-run was damaged, so this broker cannot tell whether the clocks have jumped since its last " +
		"run. Check them: they count an hour after its start, or after a clean stop and start")

// Clock is a broker's view of the cluster time, which is the median of all brokers' clocks. It is safe for
// concurrent use.
type Clock struct {
	clock    clock.Clock
	log      *slog.Logger
	required bool
	began    time.Time
	calendar clock.Calendar
	last     atomic.Pointer[receivedMedian] // last is the latest median from the controller, or nil if none has arrived.
	// other is one other broker's time, which is used until a median arrives. See SetPeerStamp.
	other          atomic.Pointer[receivedMedian]
	floor          atomic.Pointer[floor] // floor is the latest time that the cluster is known to have reached, or nil.
	lastRunUnknown atomic.Bool           // lastRunUnknown is true if the time stored by the previous run could not be read.
	// beforeStop is the time at which the broker last stopped, if it was down for between shortStop and longStop.
	// It is nil otherwise.
	beforeStop atomic.Pointer[floor]
}

// receivedMedian is a median of the brokers' clocks that was valid at some moment between `sent` and `received`.
type receivedMedian struct {
	Median
	sent, received time.Time
}

// New returns a Clock that has not received a median yet. Unless a median is `required`, a broker without one uses its
// own clock.
func New(c clock.Clock, log *slog.Logger, required bool) *Clock {
	t := &Clock{clock: c, log: log, required: required, began: c.Now()}
	t.Read() // Take a first reading, so that later clock jumps can be detected.
	return t
}

// Read returns this broker's clock reading, which is sent to the controller. It logs a warning if the system clock
// has jumped forward.
func (c *Clock) Read() Reading {
	shown, believed, leapt := c.calendar.Look(c.clock)
	if leapt > 0 {
		c.log.Warn("the system clock was set forward: retention ignores the new time for a day; "+
			"correct the clock, or restart this broker if it is correct now", "ahead", leapt.Round(time.Second), "for", clock.LeapTrust)
	}
	at := kafka.Timestamp(believed.UnixMilli())
	return Reading{Shown: c.shown(shown), Trusted: at, Held: c.held(at, shown)}
}

// shown returns the time `now` of this broker's clock. If the clock was set back, it returns the time that the
// cluster had reached instead.
func (c *Clock) shown(now time.Time) kafka.Timestamp {
	return c.floor.Load().lift(kafka.Timestamp(now.UnixMilli()), now)
}

// SetMedian records the median from the controller's response to a heartbeat that was sent at `sent`.
func (c *Clock) SetMedian(m Median, sent time.Time) {
	c.last.Store(&receivedMedian{m, sent, c.clock.Now()})
}

// SetPeerStamp records the stamp time of one other broker. Until a median arrives, Stamp returns the later of that
// time and this broker's own.
func (c *Clock) SetPeerStamp(stamp kafka.Timestamp, sent time.Time) {
	c.other.Store(&receivedMedian{Median: Median{Stamp: stamp}, sent: sent})
}

// Now returns the cluster time by which the age of data is measured. With an error, the result is only this
// broker's own time, and nothing may be deleted based on it.
func (c *Clock) Now() (kafka.Timestamp, error) {
	now, held, err := c.expiryTime()
	return now - held, err
}

// expiryTime returns the components of Now: the time `now`, and the recent downtime `held` that must be subtracted
// because it does not count toward retention yet.
func (c *Clock) expiryTime() (now, held kafka.Timestamp, err error) {
	own, a := c.Read(), c.last.Load()
	switch {
	case c.lastRunUnknown.Load() && c.clock.Since(c.began) < downtimeGrace:
		return own.Trusted, own.Held, ErrLastRunUnknown
	case a != nil:
		// Counting from the receipt means that a slow response can only make the time earlier.
		return ownIfClose(own.Trusted, a.Expiry+millis(c.clock.Since(a.received))), a.Held, nil
	case c.required:
		return own.Trusted, own.Held, ErrNoMedian
	}
	return own.Trusted, own.Held, nil
}

// Stamp returns the cluster time to store with data that is written now. `now` is the current reading of the local
// clock.
func (c *Clock) Stamp(now time.Time) kafka.Timestamp {
	own := c.shown(now)
	if a := c.last.Load(); a != nil {
		// Counting from the request means that a slow response can only make the time later.
		return ownIfClose(own, a.Stamp+millis(now.Sub(a.sent)))
	}
	if a := c.other.Load(); a != nil {
		return max(own, ownIfClose(own, a.Stamp+millis(now.Sub(a.sent))))
	}
	return own
}

// RecordTime returns the time against which the timestamps of new records are validated, and that is used as their
// LogAppendTime. It is this broker's own time, clamped between the two middle clocks of the cluster. Stamp would
// not do: if one of two clocks were a month ahead, the other broker would reject correct producers. `now` is the
// current reading of the local clock.
func (c *Clock) RecordTime(now time.Time) kafka.Timestamp {
	own, a := c.shown(now), c.last.Load()
	if a == nil {
		return own
	}
	earliest, latest := a.Expiry+millis(now.Sub(a.received)), a.Stamp+millis(now.Sub(a.sent))
	return ownIfClose(own, min(max(own, earliest), latest))
}

func ownIfClose(own, median kafka.Timestamp) kafka.Timestamp {
	if max(own-median, median-own) < millis(ownClockTolerance) {
		return own
	}
	return median
}

// Warning returns a message for the operator if this broker's clock is skewed or the cluster time is unusable, and
// "" otherwise.
func (c *Clock) Warning() string {
	now, _, err := c.expiryTime()
	a := c.last.Load()
	switch {
	case errors.Is(err, ErrLastRunUnknown), err != nil && c.clock.Since(c.began) > skewWarning:
		return "nothing expires and nothing is compacted here: " + err.Error()
	case a == nil:
		return ""
	}
	own := c.clock.Now()
	if reached := c.floor.Load().lift(now, own); reached != now {
		return fmt.Sprintf("the time that retention goes by is %v earlier than one that this broker has seen. For a day, new records are "+
			"dated by the later time, and stay so much longer. Correct the clocks; if they are right now, stop this broker and "+
			"delete holdfast.last-run in its data directory",
			units.Duration((time.Duration(reached-now) * time.Millisecond).Round(time.Minute)))
	}
	off, side := time.Duration(kafka.Timestamp(own.UnixMilli())-now)*time.Millisecond, "ahead of"
	if off < 0 {
		off, side = -off, "behind"
	}
	if off < skewWarning {
		return ""
	}
	text := fmt.Sprintf("this broker's clock is %v %s the time that retention goes by, %s, which is that of broker %d",
		units.Duration(off.Round(time.Second)), side, time.UnixMilli(int64(now)).UTC().Format(time.RFC3339), a.Of)
	if r := c.Read(); r.Trusted < kafka.Timestamp(own.UnixMilli()) {
		text += ". It was set forward, or the broker was stopped for over a day. If it is right, it counts a day after it was set, " +
			"or an hour after a start"
	}
	return text
}
