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

// The client drops the message of a refusal that it retries. But a full disk, a group that holds the topic and too few replicas
// all have one error code, and only the message tells them apart. So the answers are read along while somebody waits.

const (
	sizeBytes = 4 // in front of every request and answer
	// overheardMax bounds an answer that is read along.
	overheardMax = 1 << 20
	notProduce   = -1
)

type dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// overhearing makes connections whose refusals w hears of.
func (w *waits) overhearing(dial dialer) dialer {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &overheard{Conn: conn, waits: w}, nil
	}
}

// overheard is a connection. The client writes each request in one piece, has connections for Produce alone, and reads in one
// goroutine at a time.
type overheard struct {
	net.Conn
	waits   *waits
	version atomic.Int32 // of the last request, or notProduce

	size   []byte // of the next answer, as far as it has come
	left   int    // bytes of the present one
	keeps  bool
	answer []byte
}

// Write implements net.Conn.
func (c *overheard) Write(b []byte) (int, error) {
	version := int32(notProduce)
	if len(b) >= sizeBytes+4 && kmsg.Key(binary.BigEndian.Uint16(b[sizeBytes:])) == kmsg.Produce {
		version = int32(binary.BigEndian.Uint16(b[sizeBytes+2:]))
	}
	c.version.Store(version)
	return c.Conn.Write(b)
}

// Read implements net.Conn.
func (c *overheard) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	for rest := b[:n]; len(rest) > 0; {
		rest = rest[c.take(rest):]
	}
	return n, err
}

// take uses the bytes up to the end of a size or an answer, and returns how many they are.
func (c *overheard) take(b []byte) (n int) {
	if c.left <= 0 {
		n = min(len(b), sizeBytes-len(c.size))
		if c.size = append(c.size, b[:n]...); len(c.size) == sizeBytes {
			c.left, c.size, c.answer = int(binary.BigEndian.Uint32(c.size)), c.size[:0], nil
			c.keeps = c.left <= overheardMax && c.version.Load() != notProduce && c.waits.closely.Load()
		}
		return n
	}
	n = min(len(b), c.left)
	if c.left -= n; !c.keeps {
		return n
	}
	if c.answer = append(c.answer, b[:n]...); c.left == 0 {
		c.waits.noteRefusal(refusalIn(c.answer, int16(c.version.Load())))
	}
	return n
}

// retried is an error that the client retries, with the broker's message.
type retried struct {
	err     error
	message string
}

// refusalIn finds the first one of an answer to Produce; the zero one: it has none.
func refusalIn(answer []byte, version int16) retried {
	r := kmsg.ProduceResponse{Version: version}
	header := 4 // the number of the request
	if r.IsFlexible() {
		header++ // and no tagged field
	}
	if len(answer) < header || r.ReadFrom(answer[header:]) != nil {
		return retried{}
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); kerr.IsRetriable(err) && display.Deref(p.ErrorMessage) != "" {
				return retried{err, *p.ErrorMessage}
			}
		}
	}
	return retried{}
}
