package server

import (
	"container/list"
	"fmt"
	"log/slog"
	"net"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// handshakes tracks the TLS handshakes in progress, and limits their share of the CPU. When all clients reconnect
// at once, their handshakes must not delay heartbeats and writes.
type handshakes struct {
	slots handshakeSlots // Limits how many handshakes compute at once.

	mu     sync.Mutex
	all    list.List // The elements are *handshake, oldest first.
	logged map[refusal]bool
	since  int64 // When `logged` was last reset.
}

func newHandshakes() *handshakes {
	return &handshakes{slots: handshakeSlots{free: max(1, runtime.GOMAXPROCS(0)/2)}}
}

// handshake is one TLS handshake, and also the net.Conn underneath the TLS connection. It releases its CPU slot
// while it waits for data from the client.
type handshake struct {
	net.Conn
	c        *conn
	element  *list.Element
	first    []byte // Bytes that were read before the handshake began.
	maxBytes int    // The most bytes that the client may send during the handshake.
	got      int    // The bytes received so far, excluding `first`.
	over     bool
	reads    readMode
	hasSlot  bool // True while the handshake holds a CPU slot.
	// answered is true once the broker has sent data to the client, so that any further data from the client
	// continues the handshake.
	answered bool
	gatherer recordGatherer

	// When the current wait for the client began, minus the duration of earlier waits. It is 0 while not waiting.
	since atomic.Int64
	spent int64 // The total time spent waiting for the client.
}

// These constants limit the bytes that a client may send during the TLS handshake, because crypto/tls buffers them
// outside the broker's memory limits. A ClientHello takes about 2 KiB, and the rest is for certificates.
const (
	handshakeMax             = 16 << 10
	handshakeMaxCertificates = 64 << 10 // Applies if the listener requests client certificates.
)

// begin registers a handshake for a new connection that has not sent any data yet.
func (all *handshakes) begin(c *conn) *handshake {
	h := &handshake{Conn: c.nc, c: c}
	all.mu.Lock()
	h.element = all.all.PushBack(h)
	all.mu.Unlock()
	c.shaking.Store(h)
	return h
}

func (all *handshakes) end(h *handshake) {
	h.over = true
	h.releaseSlot()
	h.c.shaking.Store(nil)
	all.mu.Lock()
	all.all.Remove(h.element)
	all.mu.Unlock()
}

// readMode controls whether a read by the TLS layer may use the socket, and whether it may block.
type readMode uint8

const (
	readBlocking  readMode = iota
	readAvailable          // Read only the data that has already arrived on the socket.
	readBuffered           // Return only the data that the TLS layer has already buffered.
)

// errWouldBlock is returned by a read that is not allowed to block. It is a timeout error, so the TLS connection
// remains usable.
var errWouldBlock = os.ErrDeadlineExceeded

// Read implements net.Conn.
func (h *handshake) Read(p []byte) (int, error) {
	if h.reads == readBuffered || h.reads == readAvailable && !h.c.hasInput() {
		return 0, errWouldBlock
	}
	if h.over {
		return h.c.reading.through(h.Conn).Read(p)
	}
	if len(h.first) > 0 {
		n := copy(p, h.first)
		h.first = h.first[n:]
		return n, nil
	}
	if h.got >= h.maxBytes {
		return 0, fmt.Errorf("the client sends more than %d KiB for it", h.maxBytes>>10)
	}
	h.releaseSlot()
	h.markWaiting(true)
	n, err := h.Conn.Read(p[:min(len(p), h.maxBytes-h.got)])
	h.markWaiting(false)
	h.got += n
	if !h.acquireSlot() {
		return n, net.ErrClosed
	}
	return n, err
}

// Write implements net.Conn.
func (h *handshake) Write(p []byte) (int, error) {
	h.answered = true
	return h.gatherer.write(h.socket(), p)
}

// socket returns the connection to which TLS records are written.
func (h *handshake) socket() net.Conn { return h.c.writing.through(h.Conn) }

// acquireSlot waits until this handshake may use the CPU. It returns false if the connection closes first.
func (h *handshake) acquireSlot() bool {
	h.hasSlot = h.c.s.handshakes.slots.acquire(h.answered, h.c.gone)
	return h.hasSlot
}

func (h *handshake) releaseSlot() {
	if h.hasSlot {
		h.c.s.handshakes.slots.release()
		h.hasSlot = false
	}
}

// markWaiting records the start (true) or the end (false) of a wait for data from the client.
func (h *handshake) markWaiting(client bool) {
	if now := h.c.s.ticks.Now(); client {
		h.since.Store(now - h.spent)
	} else {
		h.spent = now - h.since.Swap(0)
	}
}

// trim closes the oldest handshakes if more than `most` have waited for their clients for longer than silentAfter.
// Newer handshakes are never closed, because many distant clients may reconnect at once.
func (all *handshakes) trim(now int64, most int) {
	var waiting []*handshake
	all.mu.Lock()
	for e := all.all.Front(); e != nil; e = e.Next() {
		h := e.Value.(*handshake)
		if since := h.since.Load(); since != 0 && now-since > int64(silentAfter) {
			waiting = append(waiting, h)
		}
	}
	all.mu.Unlock()
	for _, h := range waiting[:max(0, len(waiting)-most)] {
		h.c.closeFor(slog.LevelWarn, "its TLS handshake is slow, and others need its place")
	}
}

// isLate reports whether the client has exceeded the TLS handshake timeout.
func (c *conn) isLate(now int64) bool {
	h := c.shaking.Load()
	if h == nil {
		return false
	}
	since := h.since.Load()
	return since != 0 && now-since > int64(c.s.o.Limits.Handshake)
}

// refusal identifies a refused connection by client address and reason.
type refusal struct{ ip, why string }

// Each distinct refusal is logged once per refusalsEvery, and at most refusalsMax are logged in that period.
const (
	refusalsEvery = time.Minute
	refusalsMax   = 100
)

// isNew reports whether a refused connection should be logged. Repeats are suppressed, because clients reconnect
// immediately.
func (all *handshakes) isNew(r refusal, now int64) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.logged == nil || now-all.since > int64(refusalsEvery) {
		all.logged, all.since = map[refusal]bool{}, now
	}
	if all.logged[r] || len(all.logged) >= refusalsMax {
		return false
	}
	all.logged[r] = true
	return true
}
