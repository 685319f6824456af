package partition

import (
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

const (
	// paceWindow is how much unused time the pace of moves remembers. A whole second of it, copied at once, would hold
	// producers up.
	paceWindow = 50 * time.Millisecond
	// pieceMin keeps fetches worth their cost where the rate is low.
	pieceMin = 16 << 10
)

// NewPace returns the throttle of the planner's moves.
func NewPace(c clock.Clock, rate func() int64) *Throttle {
	return &Throttle{clock: c, rate: rate, bucket: bucket{window: paceWindow}}
}

// pacing is a follower that copies for a move of the planner. As many offsets as the leader gains meanwhile cost nothing:
// otherwise a partition that is written faster than the rate would never be copied.
type pacing struct {
	state paceState
	high  kafka.Offset // the leader's high watermark in its last answer
	free  int64        // offsets
}

type paceState uint8

const (
	unpaced  paceState = iota
	starting           // no answer has come
	copying
	// arrived lasts for the epoch: the leader may count this replica, and acknowledgements wait for it, before the
	// metadata here says so.
	arrived
)

// want takes what the metadata says.
func (c *pacing) want(paced bool) {
	switch {
	case c.state == arrived:
	case !paced:
		*c = pacing{}
	case c.state == unpaced:
		c.state = starting
	}
}

// limit has a fetch wait for its turn, and ask for one piece.
func (c *pacing) limit(t *Throttle, pos *FetchPosition) {
	if t == nil || c.state == unpaced || c.state == arrived {
		return
	}
	_, pause := t.room()
	pos.Pause = max(pos.Pause, pause)
	piece := int(min(max(pieceMin, t.rate()/int64(time.Second/paceWindow)), 1<<30))
	if pos.Room == 0 || piece < pos.Room {
		pos.Room = piece
	}
}

// pay takes an answer that has brought the log to end.
func (c *pacing) pay(t *Throttle, r Replicated, end kafka.Offset) {
	if t == nil || c.state == unpaced || c.state == arrived {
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
