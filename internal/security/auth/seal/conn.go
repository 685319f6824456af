// Package seal encrypts a connection between brokers with TLS 1.3.
//
// It does not authenticate the other end: the proofs of package auth do. It never sends
// a file by itself: sendfile would send it as it is.
//
// Invariants
//
//  1. Nothing is written or read on the connection below from the first use on.
//  2. A direction's buffer is bounded, whatever is announced. It grows with what is said: most connections
//     between brokers say little. While a long message passes, a direction borrows a buffer of BatchBytes.
package seal

import (
	"errors"
	"io"
	"net"
	"sync"
)

// Conn is an encrypted connection. One goroutine may read while another writes. After a
// failed write, or auth.ErrAltered, it is good for nothing but Close.
type Conn struct {
	net.Conn // below; deadlines and closing are its own
	records  *session
	out      []byte // for writes below bufferMax
	// in[start:end] has come and is not consumed.
	in         []byte
	start, end int
	own        []byte // is set while `in` is borrowed, and takes its place afterwards
}

func newConn(nc net.Conn, records *session) *Conn {
	return &Conn{Conn: nc, records: records, in: make([]byte, bufferFirst)}
}

// Encryption names what encrypts nc, for the log.
func Encryption(nc net.Conn) string {
	if _, ok := nc.(*Conn); ok {
		return "TLS1.3"
	}
	return "none"
}

const (
	bufferFirst = 1 << 10
	// bufferMax is how far the buffer of a direction grows. A longer message borrows a batch.
	bufferMax = 64 << 10
	// BatchBytes is the largest write that takes one system call. It should fit into a processor's cache.
	BatchBytes = 256 << 10
	// batchOverhead is room for the headers and tags of a batch's records.
	batchOverhead = 4 << 10
)

type batch [BatchBytes + batchOverhead]byte

var batches = sync.Pool{New: func() any { return new(batch) }}

// grown is a buffer with the same bytes that has room for more, up to bufferMax.
func grown(b []byte) []byte {
	larger := make([]byte, min(4*len(b), bufferMax))
	copy(larger, b)
	return larger
}

// Write implements net.Conn. After an error, it reports no bytes as written.
func (c *Conn) Write(p []byte) (int, error) {
	if err := c.writeAll(p); err != nil {
		return 0, err
	}
	return len(p), nil
}

// WriteAll writes b to nc with as few system calls as it can.
func WriteAll(nc net.Conn, b net.Buffers) error {
	if c, sealed := nc.(*Conn); sealed {
		return c.writeAll(b...)
	}
	_, err := b.WriteTo(nc)
	return err
}

// writeAll encrypts the list, and makes one system call for each BatchBytes of it.
func (c *Conn) writeAll(list ...[]byte) (err error) {
	left := 0
	for _, p := range list {
		left += len(p)
	}
	out := c.out[:0]
	if left >= bufferMax {
		b := batches.Get().(*batch)
		defer batches.Put(b)
		out = b[:0]
	} else {
		defer func() { c.out = out }()
	}
	for _, p := range list {
		for len(p) > 0 {
			n := min(len(p), BatchBytes-len(out))
			if out, err = c.records.seal(out, p[:n]); err != nil {
				return err
			}
			if p, left = p[n:], left-n; left > 0 && len(out) < BatchBytes {
				continue
			}
			if _, err := c.Conn.Write(out); err != nil {
				return err
			}
			out = out[:0]
		}
	}
	return nil
}

// Read implements net.Conn. It returns all records that have arrived and fit into p.
func (c *Conn) Read(p []byte) (n int, err error) {
	for n < len(p) {
		opened, used, err := c.records.open(p[n:], c.in[c.start:c.end])
		n, c.start = n+opened, c.start+used
		switch {
		case opened > 0 || used > 0:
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
	case wasFull && len(c.in) < bufferMax:
		c.in = grown(c.in)
	case wasFull && c.own == nil && wanted > bufferMax:
		c.own, c.in = c.in, batches.Get().(*batch)[:]
	case c.own != nil && len(rest) == 0 && (!wasFull || wanted <= bufferMax):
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
