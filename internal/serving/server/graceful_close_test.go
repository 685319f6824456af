package server_test

import (
	"crypto/tls"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/serving/server"
)

// When the server closes a connection after its last response, as on session expiry, it must not send a TCP reset
// even if the client keeps writing. A reset would discard unread responses.
func TestServer_LastAnswersArrive(t *testing.T) {
	for _, encrypted := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			// the server stops reading at this limit
			w := startTLS(t, tls.NoClientCert, func(l *server.Limits) { l.Parked = 3 })
			defer w.stop()
			c := w.dial(t)
			if encrypted {
				c = w.client(t)
			}
			defer c.Close()
			all := append(request(3, 1, 0), request(1, 2, 0)...) // the second request is held
			all = append(all, request(2, 3, 0)...)               // the third request closes the connection
			_, _ = c.Write(all)
			sent := make(chan struct{})
			go func() {
				defer close(sent)
				for range 15 {
					_, _ = c.Write(request(0, 4, 60<<10))
					<-time.After(10 * time.Millisecond)
				}
			}()
			<-time.After(50 * time.Millisecond)
			w.echo.release(0)
			<-time.After(50 * time.Millisecond) // the client is not reading yet
			if got := correlations(t, c, 3); got[0] != 1 || got[2] != 3 {
				t.Errorf("encrypted %v: replies %v", encrypted, got)
			}
			if n, err := io.Copy(io.Discard, c); n != 0 || err != nil {
				t.Errorf("encrypted %v: the connection ends with %d bytes and %v", encrypted, n, err)
			}
			c.Close()
			<-sent
		})
	}
}

// The server must not wait long for a client that never closes its side of the connection.
func TestServer_WhoNeverLeavesIsLeft(t *testing.T) {
	for _, stop := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := start(t, nil)
			c := w.dial(t)
			defer c.Close()
			_, _ = c.Write(append(request(0, 1, 0), request(2, 2, 0)...))
			began := time.Now()
			if stop {
				synctest.Wait()
				w.stop()
			}
			for w.server.Stats().Open.Load() > 0 {
				<-time.After(100 * time.Millisecond)
			}
			if took := time.Since(began); took > 3*time.Second || stop && took > 1100*time.Millisecond {
				t.Errorf("the connection is open for %v", took)
			}
			if !stop {
				w.stop()
			}
		})
	}
}

// A stopping server drops the requests that it has not started, but must not reset the connection and lose
// responses. The test uses real TCP, because only the OS resets on unread data.
func TestServer_StopResetsNobody(t *testing.T) {
	w := start(t, nil)
	w.echo.patience = 100 * time.Millisecond
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w.server.Serve(server.Listener{Name: "PLAINTEXT", Listener: l})
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, _ = c.Write(request(3, 1, 0))
	correlations(t, c, 1)
	stopped := make(chan struct{})
	go func() { // Send more requests than the server has room to read.
		defer close(stopped)
		for i := range 400 {
			if _, err := c.Write(request(1, int32(i), 1000)); err != nil {
				t.Error(err)
			}
		}
		w.stop()
	}()
	if _, err := io.Copy(io.Discard, c); err != nil {
		t.Error(err)
	}
	c.Close()
	<-stopped
}
