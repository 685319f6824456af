package server_test

import (
	"encoding/binary"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/api"
	"holdfast/internal/serving/server"
)

var orderOfKey = map[kafka.APIKey]api.Order{wire.KeyFetch: api.Parks, wire.KeyProduce: api.Overlaps, wire.KeyMetadata: api.Follows,
	wire.KeyDeleteTopics: api.Alone}

// ordered returns a request frame with an API key for which the echo handler reports the given order.
func ordered(order api.Order, version int16, correlation int32, padding int) []byte {
	frame := request(version, correlation, padding)
	for key, o := range orderOfKey {
		if o == order {
			binary.BigEndian.PutUint16(frame[4:], uint16(key))
		}
	}
	return frame
}

func (h *held) Revoke() { h.revoked.Store(true) }

func (h *held) Settled(now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.done || !now.Before(h.deadline)
}

func sendAll(t *testing.T, c net.Conn, frames ...[]byte) {
	t.Helper()
	if _, err := c.Write(slices.Concat(frames...)); err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
}

// For each pair of request orders, checks whether the second request waits for the first, and that it starts as
// soon as it may. The first response is queued behind a parked fetch.
func TestOrder_EachPair(t *testing.T) {
	all := []api.Order{api.Parks, api.Overlaps, api.Follows, api.Alone}
	waiting := map[api.Order][]api.Order{api.Overlaps: {api.Follows, api.Alone}, api.Follows: {api.Follows, api.Alone}, api.Alone: all}
	for _, first := range all {
		for _, second := range all {
			for _, padding := range []int{0, 10_000} {
				synctest.Test(t, func(t *testing.T) {
					w := start(t, nil)
					defer w.stop()
					c := w.dial(t)
					sendAll(t, c, ordered(api.Parks, 1, 0, 0), ordered(first, 1, 1, 0), ordered(second, 0, 2, padding))
					if waits := w.echo.begun.Load() == 0; waits != slices.Contains(waiting[first], second) {
						t.Errorf("order %d behind %d: waits is %v", second, first, waits)
					}
					w.echo.release(1)
					synctest.Wait()
					if w.echo.begun.Load() != 1 {
						t.Errorf("order %d still waits when %d is done", second, first)
					}
					w.echo.release(0)
					if got := correlations(t, c, 3); !slices.IsSorted(got) {
						t.Errorf("replies %v", got)
					}
				})
			}
		}
	}
}

// Waiting for an earlier request must not trip the frame timeout, and ends at that request's deadline. The wait
// counts against the timeout of every change that arrived at the same time.
func TestOrder_TimeRunsFromArrival(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, func(l *server.Limits) { l.Frame = 5 * time.Second })
		defer w.stop()
		c := w.dial(t)
		sendAll(t, c, ordered(api.Alone, 1, 0, 0), ordered(api.Alone, 0, 1, 0), ordered(api.Alone, 0, 2, 0))
		correlations(t, c, 3)
		if waited := time.Duration(w.echo.waited.Load()); waited != time.Minute {
			t.Errorf("the third change has waited for %v", waited)
		}
		sendAll(t, c, ordered(api.Alone, 0, 3, 0))
		if waited := time.Duration(w.echo.waited.Load()); waited != 0 {
			t.Errorf("a change that came later has waited for %v", waited)
		}
	})
}

// A queued change must not run after its client has disconnected. The server must detect the disconnect even behind
// unread requests.
func TestOrder_NoChangeAfterItsClientHasLeft(t *testing.T) {
	for name, x := range map[string]struct {
		orders []api.Order
		begun  int64 // how many of the later requests may start
	}{
		"a change behind a write":    {[]api.Order{api.Overlaps, api.Alone, api.Overlaps}, 0},
		"a write behind a change":    {[]api.Order{api.Alone, api.Overlaps, api.Alone}, 0},
		"a change behind a question": {[]api.Order{api.Overlaps, api.Follows, api.Alone}, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := start(t, nil)
			defer w.stop()
			c := w.dial(t)
			sendAll(t, c, ordered(x.orders[0], 1, 0, 0), ordered(x.orders[1], 0, 1, 20_000), ordered(x.orders[2], 0, 2, 0))
			if err := c.(interface{ CloseWrite() error }).CloseWrite(); err != nil {
				t.Fatal(err)
			}
			<-time.After(time.Second)
			if x.orders[0] == api.Alone && !w.echo.held[0].revoked.Load() {
				t.Errorf("%s: the change under way goes on", name)
			}
			w.echo.release(0)
			correlations(t, c, 1+int(x.begun))
			if _, err := c.Read(make([]byte, 1)); err != io.EOF {
				t.Errorf("%s: after what was owed: %v", name, err)
			}
			synctest.Wait()
			if n := w.echo.begun.Load(); n != x.begun || !strings.Contains(w.said.String(), "not carried out") {
				t.Errorf("%s: %d requests began, want %d; the log has %q", name, n, x.begun, &w.said)
			}
		})
	}
}
