package ops

import (
	"bytes"
	"errors"
	"io"
	"net"
	"testing"

	"holdfast/internal/platform/clock"
)

// closingConn is a connection that the broker closes after it has sent `sent`.
type closingConn struct {
	net.Conn
	sent io.Reader
}

func (c closingConn) Read(b []byte) (int, error) { return c.sent.Read(b) }
func (closingConn) RemoteAddr() net.Addr         { return &net.TCPAddr{IP: net.IPv4(10, 0, 0, 2), Port: 9092} }

// The client moves on to another broker only after a net.OpError.
func TestLinks_AConnectionClosedWithoutAnAnswerNamesItsBroker(t *testing.T) {
	for sent, want := range map[string]bool{"": true, "answer": false} {
		conn := &watchedConn{Conn: closingConn{sent: bytes.NewBufferString(sent)}, all: NewLinks(clock.Real{}, Secured{})}
		var err error
		for err == nil {
			_, err = conn.Read(make([]byte, 16))
		}
		if _, isNamed := errors.AsType[*net.OpError](err); isNamed != want || !errors.Is(err, io.EOF) {
			t.Errorf("after %q, the error is %v", sent, err)
		}
	}
}
