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

// The requests of one connection take effect in arrival order (see api.Order). A request that has to wait for
// earlier ones does so before memory is reserved for it, and nothing more is read from the connection meanwhile.

// disconnectPoll is how often a reader that waits for earlier requests checks whether the client has disconnected.
const disconnectPoll = 50 * time.Millisecond

// errClientLeft closes a connection whose client disconnected while an api.Alone request, such as an administrative
// change, was waiting or was holding up later requests. The client may have retried on another broker and made
// further changes, which executing the old requests would undo.
var errClientLeft = errors.New("the client left while requests waited for earlier ones; they are not carried out")

// sequence is a connection's state for ordering its requests. Only the reader goroutine uses the fields, except for
// `waits` and `wake`.
type sequence struct {
	changing bool  // True if a request with order api.Alone has begun and is not known to have finished.
	heldUp   bool  // True if the reader has waited, so that the buffered requests may be old.
	fresh    bool  // True if bytes have arrived since the last request was read.
	arrived  int64 // When bytes last arrived.

	waits atomic.Bool   // True while the reader waits on `wake`.
	wake  chan struct{} // Signals that an earlier request may have taken effect. Its capacity is 1.
}

// wakeReader makes a waiting reader check again whether earlier requests have taken effect. It never blocks.
func (q *sequence) wakeReader() {
	if q.waits.Load() {
		clock.Signal(q.wake)
	}
}

// requestOrder is a request's ordering class, and the time that the request has waited for earlier requests.
type requestOrder struct {
	order  api.Order
	waited time.Duration // Measured from the request's arrival.
}

// awaitTurn waits until the next request in the read buffer may begin. A write that follows only other writes
// proceeds without taking a lock.
func (c *conn) awaitTurn(now int64) (requestOrder, error) {
	q := &c.sequence
	if q.fresh {
		q.fresh, q.arrived = false, now
	}
	if c.api.ExpectsRawToken() { // A raw SASL token has no API key.
		return requestOrder{order: api.Overlaps}, nil
	}
	t := requestOrder{order: c.s.o.Handler.Order(&c.api, kafka.APIKey(binary.BigEndian.Uint16(c.buf[c.start+4:])))}
	if !q.changing && !t.order.WaitsFor(api.Overlaps) {
		return t, nil
	}
	if err := c.awaitEarlier(t.order); err != nil {
		return t, err
	}
	q.changing = t.order == api.Alone
	if q.changing && q.heldUp {
		if vnet.HasEnded(c.nc) {
			return t, errClientLeft
		}
		t.waited = time.Duration(c.s.ticks.Now() - q.arrived)
	}
	return t, nil
}

// awaitEarlier waits until all earlier requests that must precede a request of the given order have taken effect.
func (c *conn) awaitEarlier(order api.Order) error {
	q := &c.sequence
	if !c.isHeldUp(order) {
		return c.errIfGone()
	}
	q.heldUp = true
	q.waits.Store(true)
	defer q.waits.Store(false)
	c.frameSince.Store(0) // Suspend the read timeout, because the client is not causing this wait.
	poll := c.s.o.Clock.NewTimer(disconnectPoll)
	defer poll.Stop()
	for {
		held := c.isHeldUp(order)
		switch {
		case c.stop.Load():
			return os.ErrDeadlineExceeded // A blocked read returns the same error when the server stops.
		case (q.changing || order == api.Alone) && held && vnet.HasEnded(c.nc):
			return errClientLeft
		case !held:
			c.frameSince.Store(c.s.ticks.Now())
			return c.errIfGone()
		}
		select {
		case <-q.wake:
		case <-c.room:
		case <-poll.C():
			poll.Reset(disconnectPoll)
		case <-c.gone:
			return net.ErrClosed
		}
	}
}

// errIfGone returns net.ErrClosed if the connection has closed. Callers use it to distinguish a request queue that
// was abandoned from one that was fully answered.
func (c *conn) errIfGone() error {
	if c.isGone() {
		return net.ErrClosed
	}
	return nil
}

// isHeldUp reports whether a request of the given order must still wait for an earlier request on this connection.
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
