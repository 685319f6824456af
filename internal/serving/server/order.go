package server

import (
	"encoding/binary"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/api"
)

// The requests of one connection take effect in the order in which they came (api.Order). One that
// has to wait does so before memory is reserved for it, and nothing more is read meanwhile.

// lookEvery is how often a reader that waits looks whether its client is still there.
const lookEvery = 50 * time.Millisecond

// errLeft ends a connection whose client has closed its side while a change was involved. It may have
// asked another broker since and built upon that: done now, the change would undo what followed.
var errLeft = errors.New("the client left while requests waited for earlier ones; they are not carried out")

// sequence is what a connection knows about the order of its requests. It is the reader's own, but
// for waits and wake.
type sequence struct {
	changing bool  // a change has begun, and was not seen to end
	heldUp   bool  // the reader has waited, and what it finds may be old
	fresh    bool  // bytes have come since the last request
	arrived  int64 // when the last bytes did

	waits atomic.Bool   // the reader listens to wake
	wake  chan struct{} // capacity 1: an earlier request may have taken effect
}

// poke tells a reader that waits to look again. It never waits.
func (q *sequence) poke() {
	if q.waits.Load() {
		clock.Signal(q.wake)
	}
}

// turn is a request's place in the sequence.
type turn struct {
	order  api.Order
	waited time.Duration // since it came
}

// awaitTurn waits until the request that the buffer begins with may begin. Behind writes, a write
// passes without a lock.
func (c *conn) awaitTurn(now int64) (turn, error) {
	q := &c.sequence
	if q.fresh {
		q.fresh, q.arrived = false, now
	}
	if c.api.IsBare() { // a message of a login, which has no key
		return turn{order: api.Overlaps}, nil
	}
	t := turn{order: c.s.o.Handler.Order(&c.api, kafka.APIKey(binary.BigEndian.Uint16(c.buf[c.start+4:])))}
	if !q.changing && !t.order.WaitsFor(api.Overlaps) {
		return t, nil
	}
	if err := c.awaitEarlier(t.order); err != nil {
		return t, err
	}
	q.changing = t.order == api.Alone
	if q.changing && q.heldUp {
		if vnet.HasEnded(c.nc) {
			return t, errLeft
		}
		t.waited = time.Duration(c.s.ticks.Now() - q.arrived)
	}
	return t, nil
}

// awaitEarlier waits until everything has taken effect that a request of this order waits for.
func (c *conn) awaitEarlier(order api.Order) error {
	q := &c.sequence
	if !c.isHeldUp(order) {
		return c.errIfGone()
	}
	q.heldUp = true
	q.waits.Store(true)
	defer q.waits.Store(false)
	c.frameSince.Store(0) // the wait is not the client's fault
	look := c.s.o.Clock.NewTimer(lookEvery)
	defer look.Stop()
	for {
		held := c.isHeldUp(order)
		switch {
		case c.stop.Load():
			return os.ErrDeadlineExceeded // as a read ends when the server stops
		case (q.changing || order == api.Alone) && held && vnet.HasEnded(c.nc):
			return errLeft
		case !held:
			c.frameSince.Store(c.s.ticks.Now())
			return c.errIfGone()
		}
		select {
		case <-q.wake:
		case <-c.room:
		case <-look.C():
			look.Reset(lookEvery)
		case <-c.gone:
			return net.ErrClosed
		}
	}
}

// errIfGone tells a queue that is empty because it was abandoned from one that was answered.
func (c *conn) errIfGone() error {
	if c.isGone() {
		return net.ErrClosed
	}
	return nil
}

// isHeldUp reports whether a request of this order has an earlier one to wait for.
func (c *conn) isHeldUp(order api.Order) bool {
	now := c.s.o.Clock.Now()
	c.queue.Lock()
	defer c.queue.Unlock()
	for i := range c.queue.entries {
		e := &c.queue.entries[i]
		if e.reply != nil || !order.WaitsFor(e.order) {
			continue
		}
		if s, knows := e.pending.(api.Settling); !knows || !s.Settled(now) {
			return true
		}
	}
	return false
}
