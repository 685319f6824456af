// Package seal carries a broker connection between machines: what is written is
// sealed by a channel of package auth, and what is read was sealed at the other end.
//
// It is not the proof of who is there, and no cipher: both are in package auth. It
// never sends a file by itself: sendfile would send it as it is.
//
// Invariants
//
//  1. Nothing is written or read on the connection below from the first use on.
//  2. Memory is two chunks for each connection at most, whatever is announced. It grows with what is said: most connections
//     between brokers say little. While a long message passes, a direction also borrows a buffer of BatchBytes.
package seal

import (
	"errors"
	"io"
	"net"
	"slices"
	"sync"

	"holdfast/internal/security/auth"
)

// Conn is a sealed connection. One goroutine may read while another writes. After a
// failed write, or auth.ErrAltered, it is good for nothing but Close.
type Conn struct {
	net.Conn // below; deadlines and closing are its own
	channel  *auth.Channel
	out      []byte // room for the largest chunk so far
	// in[start:end] has come and is not opened; plain is opened and not read, and
	// stands before it.
	in         []byte
	start, end int
	plain      []byte
	own        []byte // is set while `in` is borrowed, and takes its place afterwards
}

// New seals everything that is said on nc from now on.
func New(nc net.Conn, channel *auth.Channel) *Conn {
	return &Conn{Conn: nc, channel: channel, out: make([]byte, bufferFirst), in: make([]byte, bufferFirst)}
}

const bufferFirst = 1 << 10

const (
	// batchChunks is how many chunks one system call moves. They should fit into a processor's cache.
	batchChunks = 4
	// BatchBytes is the largest write that takes one system call.
	BatchBytes = batchChunks * auth.ChunkMax
)

type batch [batchChunks * auth.SealedMax]byte

var batches = sync.Pool{New: func() any { return new(batch) }}

// grown is a buffer with the same bytes that has room for more, up to a whole chunk.
func grown(b []byte) []byte {
	larger := make([]byte, min(4*len(b), auth.SealedMax))
	copy(larger, b)
	return larger
}

// roomFor is where the plain bytes of a chunk are gathered. It takes all of the list, or as much as a chunk does.
func (c *Conn) roomFor(list [][]byte) []byte {
	const overhead = auth.SealedMax - auth.ChunkMax
	for size, i := overhead, 0; i < len(list) && len(c.out) < auth.SealedMax; i++ {
		for size += len(list[i]); len(c.out) < min(size, auth.SealedMax); {
			c.out = grown(c.out)
		}
	}
	return c.out[auth.ChunkHead : auth.ChunkHead+len(c.out)-overhead]
}

// Write implements net.Conn.
func (c *Conn) Write(p []byte) (int, error) {
	one := [1][]byte{p}
	n, err := c.writeAll(one[:])
	return int(n), err
}

// WriteAll writes b to nc with as few system calls as it can.
func WriteAll(nc net.Conn, b net.Buffers) error {
	if c, sealed := nc.(*Conn); sealed {
		_, err := c.writeAll(b)
		return err
	}
	_, err := b.WriteTo(nc)
	return err
}

// writeAll fills chunks with the bytes of list, one after the other. What fills one by
// itself, or is all there is, is not copied before.
func (c *Conn) writeAll(list [][]byte) (written int64, err error) {
	room := c.roomFor(list)
	n := 0
	send := func(plain []byte) error {
		_, err := c.Conn.Write(c.channel.Seal(c.out[:0], plain))
		if err == nil {
			written += int64(len(plain))
		}
		n = 0
		return err
	}
	for _, p := range list {
		for len(p) > 0 {
			if size := min(len(p), BatchBytes); n == 0 && size >= auth.ChunkMax {
				if err := c.writeBatch(p[:size]); err != nil {
					return written, err
				}
				p, written = p[size:], written+int64(size)
				continue
			}
			if n == 0 && len(list) == 1 {
				err = send(p)
				return written, err
			}
			took := copy(room[n:], p)
			n, p = n+took, p[took:]
			if n < len(room) {
				continue
			}
			if err := send(room); err != nil {
				return written, err
			}
		}
	}
	if n > 0 {
		err = send(room[:n])
	}
	return written, err
}

// writeBatch seals up to BatchBytes, and writes them with one system call.
func (c *Conn) writeBatch(p []byte) error {
	b := batches.Get().(*batch)
	defer batches.Put(b)
	out := b[:0]
	for plain := range slices.Chunk(p, auth.ChunkMax) {
		out = c.channel.Seal(out, plain)
	}
	_, err := c.Conn.Write(out)
	return err
}

// Read implements net.Conn. It returns all chunks that have arrived, and decrypts those that fit directly into p.
func (c *Conn) Read(p []byte) (n int, err error) {
	n = copy(p, c.plain)
	c.plain = c.plain[n:]
	for n < len(p) {
		plain, used, err := c.channel.Open(p[n:], c.in[c.start:c.end])
		c.start += used
		switch {
		case len(plain) > len(p)-n:
			c.plain = plain[copy(p[n:], plain):]
			return len(p), nil
		case used > 0:
			n += len(plain)
		case n > 0:
			return n, nil // The next call meets an error again.
		case err != nil:
			return 0, err
		default:
			if err := c.fill(len(p)); err != nil {
				return 0, err
			}
		}
	}
	return n, nil
}

// fill reads from the connection below, for a caller that wants so many bytes. It borrows a larger buffer while
// reads fill the one that it has.
func (c *Conn) fill(wanted int) error {
	rest, wasFull := c.in[c.start:c.end], c.end == len(c.in)
	switch {
	case wasFull && len(c.in) < auth.SealedMax:
		c.in = grown(c.in)
	case wasFull && c.own == nil && wanted > auth.ChunkMax:
		c.own, c.in = c.in, batches.Get().(*batch)[:]
	case c.own != nil && len(rest) == 0 && (!wasFull || wanted <= auth.ChunkMax):
		batches.Put((*batch)(c.in))
		c.own, c.in = nil, c.own
	}
	c.start, c.end = 0, copy(c.in, rest)
	n, err := c.Conn.Read(c.in[c.end:])
	c.end += n
	switch {
	case n > 0:
		return nil
	case errors.Is(err, io.EOF) && c.end > 0:
		return io.ErrUnexpectedEOF
	}
	return err
}
