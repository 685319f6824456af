package server_test

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/serving/server"
)

// waiting is how many requests wait.
func (e *echo) waiting() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.held)
}

// TestServer_WhoHasMuchWaitingIsNotRead: a client goes on sending while its requests wait.
// From the limit on the rest stays with it, others are served, and all of it is answered
// in order once something moves.
func TestServer_WhoHasMuchWaitingIsNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const each, all = 60 << 10, 40
		w := start(t, func(l *server.Limits) { l.Waiting = 4 * each })
		defer w.stop()
		c := w.dial(t)
		defer c.Close()
		c.Write(request(1, 0, each))
		<-time.After(200 * time.Millisecond)
		go func() {
			for i := 1; i < all; i++ {
				c.Write(request(1, int32(i), each))
			}
		}()
		<-time.After(time.Second)
		if n := w.echo.waiting(); n != 4 {
			t.Errorf("%d requests of %d bytes are taken, where %d bytes may wait", n, each, 4*each)
		}
		w.serves(t, time.Millisecond)
		go func() {
			for i := range all {
				for i >= w.echo.waiting() {
					<-time.After(time.Millisecond)
				}
				w.echo.release(i)
			}
		}()
		if got := correlations(t, c, all); got[all-1] != all-1 {
			t.Errorf("last reply %d", got[all-1])
		}
	})
}

// TestServer_MuchThatMovesIsRead: as much may be under way as a client likes while nothing
// waits for long, and small requests never hold it up.
func TestServer_MuchThatMovesIsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const each = 60 << 10
		w := start(t, func(l *server.Limits) { l.Waiting = 4 * each })
		defer w.stop()
		quick, small := w.dial(t), w.dial(t)
		defer quick.Close()
		defer small.Close()
		go func() {
			for i := range 20 {
				quick.Write(request(1, int32(i), each))
			}
		}()
		synctest.Wait()
		if n := w.echo.waiting(); n != 20 {
			t.Errorf("%d of 20 requests were taken within no time", n)
		}
		for i := range 100 {
			small.Write(request(1, int32(i), 100))
			<-time.After(10 * time.Millisecond)
		}
		if n := w.echo.waiting(); n != 120 {
			t.Errorf("%d of 100 small requests were taken", n-20)
		}
	})
}
