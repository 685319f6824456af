package server_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/serving/api"
)

// A throttled connection gets its response at once, and its next request waits. A client that disconnects meanwhile
// is released, and stopping the server does not wait for the throttle time.
func TestServer_SitsOutWhatWasTooMuch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, nil)
		w.echo.asks = func(c *api.Conn) { c.Throttle.Throttle(w.wall, 5*time.Second) }
		c := w.dial(t)
		for n := range int32(3) {
			began := time.Now()
			send(c, request(0, n, 0))
			correlations(t, c, 1)
			if took, want := time.Since(began), time.Duration(min(n, 1))*5*time.Second; took < want || took > want+100*time.Millisecond {
				t.Errorf("answer %d took %s, want %s", n, took, want)
			}
		}
		_ = c.Close()
		synctest.Wait()
		if open := w.server.Stats().Open.Load(); open != 0 {
			t.Errorf("%d connections are open after the client went", open)
		}
		c = w.dial(t)
		send(c, append(request(0, 1, 0), request(0, 2, 0)...))
		correlations(t, c, 1)
		began := time.Now()
		w.server.Stop(context.Background())
		if took := time.Since(began); took > 100*time.Millisecond {
			t.Errorf("the stop took %s", took)
		}
	})
}
