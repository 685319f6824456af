package server_test

import (
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/serving/server"
)

// trickle sends a frame at so many bytes a second, and reports how many were taken.
func trickle(c net.Conn, frame []byte, rate int) (sent int) {
	for sent < len(frame) {
		n, err := c.Write(frame[sent:min(len(frame), sent+rate)])
		sent += n
		if err != nil {
			return sent
		}
		clock.Real{}.Sleep(time.Second)
	}
	return sent
}

// TestServer_SlowRequestsArrive: a request may take minutes where its bytes keep coming,
// also with a pause; below a KiB a second it does not.
func TestServer_SlowRequestsArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, nil)
		defer w.stop()
		c := w.dial(t)
		defer c.Close()
		frame := request(0, 1, 64<<10-100)
		began := time.Now()
		trickle(c, frame[:30_000], 3000)
		clock.Real{}.Sleep(10 * time.Second)
		trickle(c, frame[30_000:], 1100)
		if got := correlations(t, c, 1); got[0] != 1 || time.Since(began) < 50*time.Second {
			t.Errorf("reply %v after %v", got, time.Since(began))
		}
		slow := w.dial(t)
		defer slow.Close()
		if n := trickle(slow, frame, 700); n == len(frame) {
			t.Error("a request at 700 bytes a second was taken")
		}
		synctest.Wait()
		if said := w.said.String(); strings.Count(said, "does not arrive") != 1 {
			t.Errorf("said %q", said)
		}
	})
}

// TestServer_SlowestMakesRoom: while others wait for memory, the request that comes slowest
// is given up, and only as many as need be.
func TestServer_SlowestMakesRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		frame := request(0, 1, 64<<10-100)
		w := start(t, func(l *server.Limits) { // two such requests and a half
			l.ClientMemory = int64(5 * len(frame))
		})
		defer w.stop()
		taken := make(chan int, 2)
		var conns []net.Conn
		for _, rate := range []int{1100, 1500} {
			c := w.dial(t)
			defer c.Close()
			conns = append(conns, c)
			go func() {
				if trickle(c, frame, rate) == len(frame) {
					taken <- rate
				} else {
					taken <- 0
				}
			}()
		}
		clock.Real{}.Sleep(10 * time.Second)
		third := w.dial(t)
		defer third.Close()
		began := time.Now()
		_, _ = third.Write(frame)
		correlations(t, third, 1)
		if took := time.Since(began); took > 4*time.Second {
			t.Errorf("the third waited %v", took)
		}
		if _, err := conns[0].Read(make([]byte, 1)); err == nil || err == io.ErrNoProgress {
			t.Errorf("the slowest was answered: %v", err)
		}
		correlations(t, conns[1], 1)
		if a, b := <-taken, <-taken; a+b != 1500 {
			t.Errorf("taken: %d and %d, want the faster one only", a, b)
		}
	})
}

// TestServer_SilentOnesMakeRoom: connections that have never said anything stay as long as
// idle ones, and go first when there are no more, the oldest first.
func TestServer_SilentOnesMakeRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, func(l *server.Limits) { l.Connections, l.BrokerReserve = 3, 0 })
		defer w.stop()
		spoke := w.dial(t)
		defer spoke.Close()
		_, _ = spoke.Write(request(0, 1, 0))
		correlations(t, spoke, 1)
		var silent []net.Conn
		for range 2 {
			clock.Real{}.Sleep(time.Second)
			silent = append(silent, w.dial(t))
		}
		clock.Real{}.Sleep(5 * time.Minute)
		speaks := func(c net.Conn, id int32) {
			t.Helper()
			_, _ = c.Write(request(0, id, 0))
			correlations(t, c, 1)
		}
		speaks(spoke, 2)
		fourth := w.dial(t)
		defer fourth.Close()
		speaks(fourth, 1)
		if _, err := silent[0].Read(make([]byte, 1)); err == nil {
			t.Error("the oldest silent connection is there")
		}
		speaks(silent[1], 1)
		fifth := w.dial(t) // all others have spoken
		defer fifth.Close()
		if _, err := fifth.Read(make([]byte, 1)); err == nil {
			t.Error("a connection above the limit was taken")
		}
		speaks(spoke, 3)
		synctest.Wait()
		if open := w.server.Stats().Open.Load(); open != 3 {
			t.Errorf("%d are open", open)
		}
	})
}
