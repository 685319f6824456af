package records

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/display"
)

// The client discards the broker's message for an error. But several causes share one error code, such as a full disk
// and too few replicas, and only the message tells them apart. So Produce responses are parsed off the connection.

const (
	sizeBytes = 4 // the size prefix of every request and response
	// tappedResponseMax is the largest Produce response that is captured and parsed.
	tappedResponseMax = 1 << 20
	notProduce        = -1
	// reasonsMax limits the messages that are kept for the errors that the client does not retry.
	reasonsMax = 100
)

type dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// tappingDialer wraps a dialer so that its connections report Produce errors to w.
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
			c.capturing = c.left <= tappedResponseMax && c.version.Load() != notProduce
		}
		return n
	}
	n = min(len(b), c.left)
	if c.left -= n; !c.capturing {
		return n
	}
	if c.response = append(c.response, b[:n]...); c.left == 0 {
		c.waits.noteResponse(c.response, int16(c.version.Load()))
	}
	return n
}

// retriableError is an error that the client retries, together with the broker's message.
type retriableError struct {
	err     error
	message string
}

// reason is the message of an error that the client does not retry.
type reason struct {
	refusedAt
	message string
}

// refusedAt identifies a refusal. The topic is empty if the response has only its id.
type refusedAt struct {
	topic     string
	topicID   [16]byte
	partition int32
	code      int16
}

// noteResponse keeps the messages of the errors in an encoded Produce response.
func (w *waits) noteResponse(answer []byte, version int16) {
	r := kmsg.ProduceResponse{Version: version}
	header := 4 // the correlation id
	if r.IsFlexible() {
		header++ // a flexible header adds an empty tagged field section
	}
	if len(answer) < header || r.ReadFrom(answer[header:]) != nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			switch err, message := kerr.ErrorForCode(p.ErrorCode), display.Deref(p.ErrorMessage); {
			case err == nil || message == "":
			case kerr.IsRetriable(err):
				w.refused = retriableError{err, message}
			case len(w.reasons) < reasonsMax:
				w.reasons = append(w.reasons, reason{refusedAt{t.Topic, t.TopicID, p.Partition, p.ErrorCode}, message})
			}
		}
	}
}

// reasonFor returns the message with which a broker has refused a record's batch, or "" if it is not known.
func (w *waits) reasonFor(r *kgo.Record, err error) (message string) {
	code, ok := errors.AsType[*kerr.Error](err)
	if !ok {
		return ""
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	var found refusedAt
	for _, x := range w.reasons {
		if x.partition != r.Partition || x.code != code.Code || x.topic != "" && x.topic != r.Topic {
			continue
		}
		if message != "" && x.refusedAt != found { // Two topics have refused, and nothing says which id is the record's.
			return ""
		}
		found, message = x.refusedAt, x.message
	}
	return message
}
