package server_test

import (
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/serving/server"
)

// trickles are clients whose requests come slowly.
type trickles struct {
	conns []net.Conn
	group sync.WaitGroup
}

func (w *world) trickles(t *testing.T, n int, frame []byte) *trickles {
	s := &trickles{}
	for range n {
		c := w.dial(t)
		s.conns = append(s.conns, c)
		s.group.Go(func() { trickle(c, frame, 1100) })
	}
	clock.Real{}.Sleep(10 * time.Second)
	return s
}

func (s *trickles) stop() {
	for _, c := range s.conns {
		_ = c.Close()
	}
	s.group.Wait()
}

// answered reports whether a request is answered within a time.
func answered(c net.Conn, within time.Duration) bool {
	_ = c.SetReadDeadline(time.Now().Add(within))
	_, err := c.Read(make([]byte, 8))
	return err == nil
}

// TestServer_SlowRequestsMakeRoomForSmallOnes: what a small request keeps while it waits
// for its reply needs memory as well.
func TestServer_SlowRequestsMakeRoomForSmallOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		frame := request(0, 1, 64<<10-100)
		w := start(t, func(l *server.Limits) { l.ClientMemory = int64(4 * len(frame)) })
		defer w.stop()
		slow := w.trickles(t, 2, frame)
		defer slow.stop()
		small := w.dial(t)
		defer small.Close()
		_, _ = small.Write(request(1, 1, 0))
		synctest.Wait()
		w.echo.release(0)
		if !answered(small, 5*time.Second) {
			t.Error("a small request is not answered while slow ones have all memory")
		}
	})
}

// TestServer_ManySlowRequests: however many come slowly, others get memory soon.
func TestServer_ManySlowRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		frame := request(0, 1, 64<<10-100)
		w := start(t, func(l *server.Limits) { l.ClientMemory = int64(200 * len(frame)) })
		defer w.stop()
		slow := w.trickles(t, 300, frame)
		defer slow.stop()
		c := w.dial(t)
		defer c.Close()
		began := time.Now()
		_, _ = c.Write(frame)
		if !answered(c, 20*time.Second) {
			t.Errorf("no answer for %v behind %d slow requests", time.Since(began), len(slow.conns))
		}
	})
}
