package brokertest

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
)

// Request sends one request through a client, and returns the response.
func Request[T kmsg.Response](t *testing.T, c *kgo.Client, q kmsg.Request) T {
	t.Helper()
	got, err := c.Request(context.Background(), q)
	if err != nil {
		t.Fatalf("%T: %v", q, err)
	}
	return got.(T)
}

// TopicID returns the id of a topic, which the newest versions of many requests need in place of its name.
func TopicID(t *testing.T, c *kgo.Client, topic string) [16]byte {
	t.Helper()
	got := Request[*kmsg.MetadataResponse](t, c, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}).Topics[0]
	WantCode(t, "the metadata of "+topic, kafka.ErrorCode(got.ErrorCode), kafka.ErrNone)
	return got.TopicID
}

// WantCode checks an error code.
func WantCode(t testing.TB, what string, got, want kafka.ErrorCode) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: %v, want %v", what, got, want)
	}
}

// Conn is a connection to one broker, for requests that a client library would change, retry or send elsewhere.
type Conn struct {
	T      testing.TB
	Socket net.Conn
	N      int32
}

// Dial connects to a broker from a host that no network partition affects.
func (f *Cluster) Dial(b *Broker) *Conn {
	f.T.Helper()
	conn, err := f.World.Network.Host("stranger").Dial(b.Address(), time.Second)
	if err != nil {
		f.T.Fatal(err)
	}
	return &Conn{T: f.T, Socket: conn}
}

// Close closes the connection.
func (l *Conn) Close() { _ = l.Socket.Close() }

// Send writes a request with the version that is set in it.
func (l *Conn) Send(q kmsg.Request) {
	l.T.Helper()
	l.N++
	frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID("line")).AppendRequest(nil, q, l.N)
	if _, err := l.Socket.Write(frame); err != nil {
		l.T.Fatalf("%T: %v", q, err)
	}
}

// Receive reads the response to q, which must be the oldest unanswered request.
func (l *Conn) Receive(q kmsg.Request, within time.Duration) (kmsg.Response, error) {
	_ = l.Socket.SetReadDeadline(time.Now().Add(within))
	var size [4]byte
	if _, err := io.ReadFull(l.Socket, size[:]); err != nil {
		return nil, err
	}
	b := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(l.Socket, b); err != nil {
		return nil, err
	}
	p := q.ResponseKind()
	p.SetVersion(q.GetVersion())
	b = b[4:]
	if p.IsFlexible() {
		b = b[1:]
	}
	return p, p.ReadFrom(b)
}

// MustReceive is like Conn.Receive, but fails the test on an error.
func MustReceive[T kmsg.Response](l *Conn, q kmsg.Request, within time.Duration) T {
	l.T.Helper()
	p, err := l.Receive(q, within)
	if err != nil {
		l.T.Fatalf("%T: %v", q, err)
	}
	return p.(T)
}

// RoundTrip sends q and returns its response.
func RoundTrip[T kmsg.Response](l *Conn, q kmsg.Request) T {
	l.T.Helper()
	l.Send(q)
	return MustReceive[T](l, q, time.Minute)
}

// newClient returns a franz-go client that is closed when the test ends, unless the test has closed it.
func newClient(t testing.TB, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if c.Context().Err() == nil {
			c.Close()
		}
	})
	return c
}
