package server

import (
	"cmp"
	"encoding/binary"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// unread bounds the replies of all connections that are ready and have not left, in
// bytes. While there are too many, clients' requests wait, except for writes, and the watch
// closes the connections that hold the most.
type unread struct {
	max   int64
	bytes atomic.Int64

	mu   sync.Mutex
	room chan struct{} // closed when there is room again; nil: nobody waits
	// waits: room may be set. It is a hint that keeps the lock out of every reply.
	waits atomic.Bool
}

// add counts bytes that are ready, or with a negative number have left.
func (u *unread) add(bytes int64) {
	if u.bytes.Add(bytes) < u.max && u.waits.Load() {
		u.mu.Lock()
		defer u.mu.Unlock()
		if u.room != nil {
			close(u.room)
			u.room = nil
		}
		u.waits.Store(false)
	}
}

// await waits for room. It is false when gone was closed before.
func (u *unread) await(gone <-chan struct{}) bool {
	for u.bytes.Load() >= u.max {
		u.mu.Lock()
		if u.room == nil {
			u.room = make(chan struct{})
		}
		room := u.room
		u.waits.Store(true)
		u.mu.Unlock()
		if u.bytes.Load() < u.max {
			return true // who made the room may have seen nobody wait
		}
		select {
		case <-room:
		case <-gone:
			return false
		}
	}
	return true
}

// A write of at most passingBytesMax does not wait for the replies of others, if its own connection holds less than
// passingUnreadMax of them.
const passingBytesMax, passingUnreadMax = 2 << 20, 256 << 10

func (c *conn) passesUnread(f *frame) bool {
	return c.s.unread.bytes.Load() >= c.s.unread.max && len(f.bytes) >= 2 && len(f.bytes) <= passingBytesMax &&
		kafka.APIKey(binary.BigEndian.Uint16(f.bytes)) == wire.KeyProduce && c.unread.Load() < passingUnreadMax
}

// owes counts replies of this connection that are ready, or with a negative number
// have left.
func (c *conn) owes(bytes int) {
	if bytes != 0 {
		c.unread.Add(int64(bytes))
		c.s.unread.add(int64(bytes))
	}
}

// shed closes the clients' connections that hold the most replies until half of the
// memory for them is free, where it is all taken.
func (s *Server) shed() {
	over := s.unread.bytes.Load()
	if over < s.unread.max {
		return
	}
	over -= s.unread.max / 2
	type holder struct {
		c     *conn
		bytes int64
	}
	var all []holder
	for _, c := range s.connections() {
		if n := c.unread.Load(); n > 0 && !c.isBroker() {
			all = append(all, holder{c, n})
		}
	}
	slices.SortFunc(all, func(a, b holder) int { return cmp.Compare(b.bytes, a.bytes) })
	for _, h := range all {
		if over <= 0 {
			break
		}
		over -= h.bytes
		s.stats.ClosedSlow.Add(1)
		h.c.closeFor(slog.LevelWarn, "replies that clients do not read take too much memory, and it has the most of them", "bytes", h.bytes)
	}
}
