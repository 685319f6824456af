package partition

import (
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

const (
	// reassignBurst is how much unused time the reassignment throttle accumulates. Copying a whole second's worth
	// of bytes at once would delay producers.
	reassignBurst = 50 * time.Millisecond
	// throttledFetchMin is the minimum size of a throttled fetch, so that fetches stay efficient at low rates.
	throttledFetchMin = 16 << 10
)

// NewReassignThrottle returns the throttle for reassignments that the automatic planner started.
func NewReassignThrottle(c clock.Clock, rate func() int64) *Throttle {
	return &Throttle{clock: c, rate: rate, bucket: bucket{window: reassignBurst}}
}

// reassignThrottle is the throttle state of a follower that is catching up for a planned reassignment. The follower
// may copy as many offsets as the leader appends meanwhile without being charged. Otherwise it could never catch up
// on a partition whose write rate exceeds the throttle.
type reassignThrottle struct {
	state throttleState
	high  kafka.Offset // high is the leader's high watermark in the last fetch response.
	free  int64        // free is the number of offsets that may still be copied without charge.
}

type throttleState uint8

const (
	unthrottled throttleState = iota
	starting                  // No fetch response has arrived yet.
	copying
	// arrived means that the follower has caught up, and is not throttled again in this leader epoch. The leader
	// may expand the ISR, making acknowledgements wait for this replica, before the local metadata shows that.
	arrived
)

// setEnabled turns throttling on or off according to the metadata. It has no effect once the follower has caught
// up.
func (c *reassignThrottle) setEnabled(paced bool) {
	switch {
	case c.state == arrived:
	case !paced:
		*c = reassignThrottle{}
	case c.state == unthrottled:
		c.state = starting
	}
}

// limit applies the throttle to the next fetch, by setting its delay and its maximum size in pos.
func (c *reassignThrottle) limit(t *Throttle, pos *FetchPosition) {
	if t == nil || c.state == unthrottled || c.state == arrived {
		return
	}
	_, pause := t.room()
	pos.Pause = max(pos.Pause, pause)
	piece := int(min(max(throttledFetchMin, t.rate()/int64(time.Second/reassignBurst)), 1<<30))
	if pos.Room == 0 || piece < pos.Room {
		pos.Room = piece
	}
}

// charge charges the throttle for a fetch response that extended the log to `end`, and stops throttling once the
// follower reaches the high watermark.
func (c *reassignThrottle) charge(t *Throttle, r *Replicated, end kafka.Offset) {
	if t == nil || c.state == unthrottled || c.state == arrived {
		return
	}
	if c.state == copying {
		c.free += int64(max(0, r.HighWatermark-c.high))
	}
	c.state, c.high = copying, max(c.high, r.HighWatermark)
	if offsets := int64(end - r.From); offsets > 0 {
		free := min(c.free, offsets)
		c.free -= free
		t.take(int64(float64(len(r.Records)) * float64(offsets-free) / float64(offsets)))
	}
	if end >= r.HighWatermark {
		c.state = arrived
	}
}
