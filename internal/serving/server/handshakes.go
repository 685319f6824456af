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

// handshakes are the TLS handshakes under way. Their calculations take a bounded share of
// the processor: when all clients come back at once, heartbeats and writes must not wait.
type handshakes struct {
	turns turns // to calculate

	mu    sync.Mutex
	all   list.List // of *handshake, the oldest first
	said  map[refusal]bool
	since int64 // when said began
}

func newHandshakes() *handshakes {
	return &handshakes{turns: turns{free: max(1, runtime.GOMAXPROCS(0)/2)}}
}

// handshake is one of them, and the connection below TLS: while it waits for its client, it
// leaves the processor to others.
type handshake struct {
	net.Conn
	c     *conn
	place *list.Element
	first []byte // read already
	most  int    // bytes that the client may send for it
	got   int    // of them, without first
	over  bool
	reads reading
	holds bool // a turn
	// answered: the client has something from us, and what it says next is its answer.
	answered bool

	since atomic.Int64 // when the wait for the client began, less what it has waited before; 0: it does not wait
	spent int64        // on waiting for the client
}

// What a client may send for its handshake: TLS keeps it in memory outside every pool. A hello
// takes about 2 KiB, and the rest is for certificates.
const (
	handshakeMax             = 16 << 10
	handshakeMaxCertificates = 64 << 10 // where clients are asked for one
)

// begin adds a connection that has not said anything yet.
func (all *handshakes) begin(c *conn) *handshake {
	h := &handshake{Conn: c.nc, c: c}
	all.mu.Lock()
	h.place = all.all.PushBack(h)
	all.mu.Unlock()
	c.shaking.Store(h)
	return h
}

func (all *handshakes) end(h *handshake) {
	h.over = true
	h.leave()
	h.c.shaking.Store(nil)
	all.mu.Lock()
	all.all.Remove(h.place)
	all.mu.Unlock()
}

// reading is how far TLS may go for more bytes.
type reading uint8

const (
	patiently  reading = iota
	fromSocket         // what has come
	notAtAll           // it gives what it has already
)

// errDry ends a read that may not wait. TLS goes on after it.
var errDry = os.ErrDeadlineExceeded

// Read implements net.Conn.
func (h *handshake) Read(p []byte) (int, error) {
	if h.reads == notAtAll || h.reads == fromSocket && !h.c.hasInput() {
		return 0, errDry
	}
	if h.over {
		return h.Conn.Read(p)
	}
	if len(h.first) > 0 {
		n := copy(p, h.first)
		h.first = h.first[n:]
		return n, nil
	}
	if h.got >= h.most {
		return 0, fmt.Errorf("the client sends more than %d KiB for it", h.most>>10)
	}
	h.leave()
	h.await(true)
	n, err := h.Conn.Read(p[:min(len(p), h.most-h.got)])
	h.await(false)
	h.got += n
	if !h.enter() {
		return n, net.ErrClosed
	}
	return n, err
}

// Write implements net.Conn.
func (h *handshake) Write(p []byte) (int, error) {
	h.answered = true
	return h.Conn.Write(p)
}

// enter waits until this handshake may calculate. It is false when its connection has ended.
func (h *handshake) enter() bool {
	h.holds = h.c.s.handshakes.turns.take(h.answered, h.c.gone)
	return h.holds
}

func (h *handshake) leave() {
	if h.holds {
		h.c.s.handshakes.turns.pass()
		h.holds = false
	}
}

// await notes whether the client is waited for.
func (h *handshake) await(client bool) {
	if now := h.c.s.ticks.Now(); client {
		h.since.Store(now - h.spent)
	} else {
		h.spent = now - h.since.Swap(0)
	}
}

// trim ends the oldest handshakes where more than most have waited for their clients for
// silentAfter. All clients may come back at once, and be far away: who is new is left alone.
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

// isLate reports whether the client has taken too long with its handshake.
func (c *conn) isLate(now int64) bool {
	h := c.shaking.Load()
	if h == nil {
		return false
	}
	since := h.since.Load()
	return since != 0 && now-since > int64(c.s.o.Limits.Handshake)
}

// refusal is why somebody was not let in.
type refusal struct{ ip, why string }

// What is said of refusals: each once in refusalsEvery, and refusalsMax of them.
const (
	refusalsEvery = time.Minute
	refusalsMax   = 100
)

// isNew reports whether a refusal is worth a line: clients come back at once.
func (all *handshakes) isNew(r refusal, now int64) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.said == nil || now-all.since > int64(refusalsEvery) {
		all.said, all.since = map[refusal]bool{}, now
	}
	if all.said[r] || len(all.said) >= refusalsMax {
		return false
	}
	all.said[r] = true
	return true
}
