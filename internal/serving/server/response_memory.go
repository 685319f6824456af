package server

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/vnet"
	"holdfast/internal/serving/api"
)

// A request whose response can be large reserves memory once, before the rest of its frame is read. The reservation
// covers the frame, its decoding and the response. It shrinks to the response when that is ready, and ends when the
// response has been written. Other requests never wait for this memory.

const (
	// responseWaitMax limits the wait for a reservation. Clients have timed out by then.
	responseWaitMax = 30 * time.Second
	// responseHoldTimeout is how long a client may take to send its request, or to read its response, while another
	// request waits for the memory. A slower client is disconnected.
	responseHoldTimeout = 10 * time.Second
)

var errNoResponseMemory = errors.New("there is no memory for its response, because other large requests use it")

// responseMemory has a queue for small reservations and one for large ones, so that an application's requests do not
// wait behind a tool that describes the whole cluster.
type responseMemory struct{ small, large responsePool }

func newResponseMemory(bytes int64) *responseMemory {
	m := &responseMemory{}
	m.small.pool, m.large.pool = newPool(bytes/4), newPool(bytes-bytes/4)
	return m
}

func (m *responseMemory) poolFor(bytes int64) *responsePool {
	if bytes <= m.small.size/4 {
		return &m.small
	}
	return &m.large
}

type responsePool struct {
	pool
	waiters atomic.Int64
	holders sync.Map // Its keys are of type *reservation.
}

// reservation is the memory of one request and its response.
type reservation struct {
	from  *responsePool
	conn  *conn
	bytes int64
	// clientSince is since when the broker has waited for the client to send or to read, or 0 while the broker works.
	clientSince atomic.Int64
}

// handTo shrinks the reservation to the size of the reply, and makes the reply's Release end it.
func (r *reservation) handTo(reply *api.Reply) {
	kept := min(r.bytes, int64(cap(reply.Bytes())))
	r.from.Release(r.bytes - kept)
	r.bytes = kept
	r.clientSince.Store(r.conn.s.ticks.Now())
	reply.SetReserved(int(kept), r.release)
}

// release ends the reservation. The receiver may be nil.
func (r *reservation) release() {
	if r != nil {
		r.from.holders.Delete(r)
		r.from.Release(r.bytes)
	}
}

// reserveResponse sets f.response if the request needs a reservation. `head` is the start of its frame, which has
// `size` bytes. An estimate above the whole pool takes the whole pool, so that the request runs alone.
func (c *conn) reserveResponse(f *frame, head []byte, size int) error {
	if c.s.o.ResponseBytes == nil {
		return nil
	}
	bytes := c.s.o.ResponseBytes(&c.api, head, size)
	if bytes == 0 {
		return nil
	}
	from := c.s.responses.poolFor(bytes)
	r := &reservation{from: from, conn: c, bytes: min(bytes, from.size)}
	if !from.TryAcquire(r.bytes) {
		began := c.s.ticks.Now()
		if err := c.awaitReservation(r); err != nil {
			return err
		}
		c.sequence.heldUp = true
		if f.turn.order == api.Alone {
			if vnet.HasEnded(c.nc) {
				r.release()
				return errClientLeft
			}
			f.turn.waited += time.Duration(c.s.ticks.Now() - began)
		}
	}
	r.clientSince.Store(c.s.ticks.Now())
	from.holders.Store(r, nil)
	f.response = r
	return nil
}

func (c *conn) awaitReservation(r *reservation) error {
	ctx, cancel := context.WithCancel(c.s.ctx)
	defer cancel()
	c.endWait.Store(&cancel)
	defer c.endWait.Store(nil)
	if c.stop.Load() || c.isGone() {
		cancel()
	}
	limit := c.s.o.Clock.AfterFunc(responseWaitMax, cancel)
	defer limit.Stop()
	r.from.waiters.Add(1)
	defer r.from.waiters.Add(-1)
	c.frameSince.Store(0) // Suspend the read timeout, because the client is not causing this wait.
	switch err := r.from.Acquire(ctx, r.bytes); {
	case err == nil:
		c.frameSince.Store(c.s.ticks.Now())
		return nil
	case c.isGone():
		return net.ErrClosed
	case c.stop.Load():
		return os.ErrDeadlineExceeded // A blocked read returns the same error when the server stops.
	}
	return errNoResponseMemory
}

// endReservationWait ends the reader's wait for a reservation, if it waits.
func (c *conn) endReservationWait() {
	if cancel := c.endWait.Load(); cancel != nil {
		(*cancel)()
	}
}

// closeSlowHolders closes the connections whose clients keep memory that other requests wait for.
func (p *responsePool) closeSlowHolders(now int64) {
	if p.waiters.Load() == 0 {
		return
	}
	var slow []*conn
	for key := range p.holders.Range {
		r := key.(*reservation)
		if since := r.clientSince.Load(); since != 0 && now-since > int64(responseHoldTimeout) {
			slow = append(slow, r.conn)
		}
	}
	slices.SortFunc(slow, func(a, b *conn) int { return cmp.Compare(a.api.Number, b.api.Number) })
	for _, c := range slow {
		if !c.isGone() {
			c.s.stats.ClosedSlow.Add(1)
			c.closeFor(slog.LevelWarn, "it is slow to send a large request or to read its response, and others need the memory")
		}
	}
}
