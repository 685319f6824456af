package records

import (
	"context"
	"encoding/binary"
	"net"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/display"
)

// The client discards the broker's message for an error that it retries. But a full disk, a group that holds the
// topic and too few replicas share one error code, and only the message tells them apart. So Produce responses are
// parsed off the connection while the command is waiting.

const (
	sizeBytes = 4 // the size prefix of every request and response
	// tappedResponseMax is the largest Produce response that is captured and parsed.
	tappedResponseMax = 1 << 20
	notProduce        = -1
)

type dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// tappingDialer wraps a dialer so that its connections report retriable Produce errors to w.
func (w *waits) tappingDialer(dial dialer) dialer {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &tappedConn{Conn: conn, waits: w}, nil
	}
}

// tappedConn is a connection that inspects the Produce responses passing through it. It relies on the client to
// write each request in one call, to use separate connections for Produce, and to read from one goroutine at a
// time.
type tappedConn struct {
	net.Conn
	waits   *waits
	version atomic.Int32 // version is the version of the last request if that was a Produce, and otherwise notProduce.

	size      []byte // size holds the bytes of the next response's size prefix received so far.
	left      int    // left is the number of bytes remaining in the current response.
	capturing bool
	response  []byte
}

// Write implements net.Conn.
func (c *tappedConn) Write(b []byte) (int, error) {
	version := int32(notProduce)
	if len(b) >= sizeBytes+4 && kmsg.Key(binary.BigEndian.Uint16(b[sizeBytes:])) == kmsg.Produce {
		version = int32(binary.BigEndian.Uint16(b[sizeBytes+2:]))
	}
	c.version.Store(version)
	return c.Conn.Write(b)
}

// Read implements net.Conn.
func (c *tappedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	for rest := b[:n]; len(rest) > 0; {
		rest = rest[c.take(rest):]
	}
	return n, err
}

// take consumes bytes of b up to the end of the current size prefix or response, and returns how many it consumed.
func (c *tappedConn) take(b []byte) (n int) {
	if c.left <= 0 {
		n = min(len(b), sizeBytes-len(c.size))
		if c.size = append(c.size, b[:n]...); len(c.size) == sizeBytes {
			c.left, c.size, c.response = int(binary.BigEndian.Uint32(c.size)), c.size[:0], nil
			c.capturing = c.left <= tappedResponseMax && c.version.Load() != notProduce && c.waits.closely.Load()
		}
		return n
	}
	n = min(len(b), c.left)
	if c.left -= n; !c.capturing {
		return n
	}
	if c.response = append(c.response, b[:n]...); c.left == 0 {
		c.waits.noteRefusal(retriableErrorIn(c.response, int16(c.version.Load())))
	}
	return n
}

// retriableError is an error that the client retries, together with the broker's message.
type retriableError struct {
	err     error
	message string
}

// retriableErrorIn returns the first retriable error with a message in an encoded Produce response, or the zero
// value if there is none.
func retriableErrorIn(answer []byte, version int16) retriableError {
	r := kmsg.ProduceResponse{Version: version}
	header := 4 // the correlation id
	if r.IsFlexible() {
		header++ // a flexible header adds an empty tagged field section
	}
	if len(answer) < header || r.ReadFrom(answer[header:]) != nil {
		return retriableError{}
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); kerr.IsRetriable(err) && display.Deref(p.ErrorMessage) != "" {
				return retriableError{err, *p.ErrorMessage}
			}
		}
	}
	return retriableError{}
}
