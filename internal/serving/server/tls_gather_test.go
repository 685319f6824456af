package server_test

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/serving/api"
	"holdfast/internal/serving/server"
)

// writeCounts has the number of the server's writes, and the size of the largest one.
type writeCounts struct{ writes, largest atomic.Int64 }

type countingListener struct {
	net.Listener
	counts *writeCounts
}

func (l countingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return countingConn{c, l.counts}, err
}

type countingConn struct {
	net.Conn
	counts *writeCounts
}

func (c countingConn) Write(p []byte) (int, error) {
	c.counts.writes.Add(1)
	c.counts.largest.Store(max(c.counts.largest.Load(), int64(len(p))))
	return c.Conn.Write(p)
}

func TestTLS_TheRecordsOfALargeReplyLeaveTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startTLS(t, tls.NoClientCert, nil)
		defer w.stop()
		l, err := w.net.Listen("broker:9094")
		if err != nil {
			t.Fatal(err)
		}
		var counts writeCounts
		w.server.Serve(server.Listener{Name: "COUNTED", Listener: countingListener{l, &counts},
			TLS: func() *tls.Config { return w.config }})
		raw, err := w.net.Dial("broker:9094", time.Second)
		if err != nil {
			t.Fatal(err)
		}
		c := tls.Client(raw, &tls.Config{RootCAs: w.authority.Pool(), ServerName: "broker"})
		defer c.Close()

		const header = 8
		body := bytes.Repeat([]byte("0123456"), 1<<20/7)[:1<<20-header-1]
		h := w.parkLone(t, c, 1)
		h.shape = func(r *api.Reply) { r.Append(body) }
		counts.writes.Store(0)
		h.release()
		got := make([]byte, header+len(body))
		if _, err := io.ReadFull(c, got); err != nil || !bytes.Equal(got[header:], body) {
			t.Fatalf("the reply differs from what was sent; error: %v", err)
		}
		if writes, largest := counts.writes.Load(), counts.largest.Load(); writes != 16 || largest > 68<<10 {
			t.Errorf("1 MiB took %d writes of at most %d bytes, want 16 of at most 68 KiB", writes, largest)
		}
		sendAll(t, c, request(0, 2, 0))
		wantReplies(t, c, 2)
	})
}
