package server

import (
	"crypto/tls"
	"io"
	"slices"
	"sync"

	"holdfast/internal/platform/turn"
)

// tlsRecordMax is the most plaintext in one TLS record. crypto/tls writes each record with a system call of its own.
const tlsRecordMax = 16 << 10

// gatherBuffers have room for the records of copyChunk bytes, also while a new connection still sends records of 1 KiB.
// A client that does not read holds one of them.
var gatherBuffers = sync.Pool{New: func() any { return new(make([]byte, 0, copyChunk+copyChunk/16)) }}

// recordGatherer lies underneath a TLS connection, and lets several of its records leave with one system call.
type recordGatherer struct {
	// turn keeps the records in order, because TLS may also write during a read. It guards `gathered`.
	turn     turn.Turn
	gathered []byte // It is nil while records go straight to the socket.
}

// write takes one record from TLS.
func (g *recordGatherer) write(socket io.Writer, record []byte) (int, error) {
	g.turn.Take()
	defer g.turn.End()
	if g.gathered == nil {
		return socket.Write(record)
	}
	g.gathered = append(g.gathered, record...)
	return len(record), nil
}

// send writes at most copyChunk bytes to `encrypted`, and all of their records to the socket at once.
func (g *recordGatherer) send(encrypted, socket io.Writer, plain []byte) error {
	buf := gatherBuffers.Get().(*[]byte)
	defer gatherBuffers.Put(buf)
	g.turn.Take()
	g.gathered = *buf
	g.turn.End()

	_, err := encrypted.Write(plain)

	g.turn.Take()
	defer g.turn.End()
	records := g.gathered
	g.gathered = nil
	if err == nil {
		_, err = socket.Write(records)
	}
	return err
}

// gatheringConn is a client's TLS connection whose large writes go through its recordGatherer.
type gatheringConn struct {
	*tls.Conn
	below *handshake
}

// Write implements net.Conn.
func (c *gatheringConn) Write(p []byte) (n int, err error) {
	if len(p) <= tlsRecordMax {
		return c.Conn.Write(p)
	}
	for chunk := range slices.Chunk(p, copyChunk) {
		if err := c.below.gatherer.send(c.Conn, c.below.socket(), chunk); err != nil {
			return n, err
		}
		n += len(chunk)
	}
	return n, nil
}
