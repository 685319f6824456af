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
//     between brokers say little.
package seal

import (
	"io"
	"net"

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
}

// New seals everything that is said on nc from now on.
func New(nc net.Conn, channel *auth.Channel) *Conn {
	return &Conn{Conn: nc, channel: channel, out: make([]byte, bufferFirst), in: make([]byte, bufferFirst)}
}

const bufferFirst = 1 << 10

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
// itself is not copied before.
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
			if n == 0 && len(p) >= len(room) {
				if err := send(p[:len(room)]); err != nil {
					return written, err
				}
				p = p[len(room):]
				continue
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

// Read implements net.Conn.
func (c *Conn) Read(p []byte) (int, error) {
	for len(c.plain) == 0 && len(p) > 0 {
		plain, used, err := c.channel.Open(c.in[c.start:c.end])
		if err != nil {
			return 0, err
		}
		c.start += used
		if c.plain = plain; used > 0 {
			break
		}
		if c.end == len(c.in) && len(c.in) < auth.SealedMax { // the last read has filled it
			c.in = grown(c.in)
		}
		c.end = copy(c.in, c.in[c.start:c.end])
		c.start = 0
		n, err := c.Conn.Read(c.in[c.end:])
		c.end += n
		if err == io.EOF && c.end > 0 {
			err = io.ErrUnexpectedEOF
		}
		if n == 0 && err != nil {
			return 0, err
		}
	}
	n := copy(p, c.plain)
	c.plain = c.plain[n:]
	return n, nil
}
