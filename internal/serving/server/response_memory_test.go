package server_test

import (
	"encoding/binary"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/serving/api"
	"holdfast/internal/serving/server"
)

// These correlation ids make a request reserve so many bytes, of a responseMemory whose large part is 3/4.
const (
	responseMemory   = 1 << 20
	smallReservation = responseMemory / 20
	hugeReservation  = 10 * responseMemory
)

func reservedByID(_ *api.Conn, head []byte, _ int) int64 {
	if id := binary.BigEndian.Uint32(head[4:]); id == smallReservation || id == hugeReservation {
		return int64(id)
	}
	return 0
}

func startReserving(t *testing.T) *world {
	return start(t, func(l *server.Limits) { l.ResponseMemory, l.ClientMemory = responseMemory, 20_000 })
}

func (w *world) sends(t *testing.T, frame []byte) net.Conn {
	t.Helper()
	c := w.dial(t)
	t.Cleanup(func() { _ = c.Close() })
	if _, err := c.Write(frame); err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
	return c
}

func TestResponseMemory_OnlyLargeResponsesWaitForEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startReserving(t)
		defer w.stop()
		w.sends(t, request(1, hugeReservation, 9000))
		second := w.sends(t, request(0, hugeReservation, 9000))
		if n := w.echo.begun.Load(); n != 0 {
			t.Fatalf("%d requests began beside one that has all the memory", n)
		}
		for _, id := range []int32{1, smallReservation} {
			if !answered(w.sends(t, request(0, id, 9000)), time.Second) {
				t.Errorf("request %d waits behind a large response", id)
			}
		}
		w.echo.release(0)
		if !answered(second, time.Second) {
			t.Error("the second large request is not answered after the first")
		}
		if !answered(w.sends(t, request(0, hugeReservation, 0)), time.Second) {
			t.Error("memory is still reserved after all responses were written")
		}
	})
}

func TestResponseMemory_TheWaitIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startReserving(t)
		defer w.stop()
		w.sends(t, request(1, hugeReservation, 0))
		second := w.sends(t, request(0, hugeReservation, 0))
		began := time.Now()
		if answered(second, 50*time.Second) || time.Since(began) > 35*time.Second || w.echo.begun.Load() != 0 {
			t.Errorf("%d requests began, and the wait took %v; want none, and a close after 30 s", w.echo.begun.Load(), time.Since(began))
		}
		if said := w.said.String(); !strings.Contains(said, "no memory for its response") {
			t.Errorf("the log lacks the reason: %s", said)
		}
	})
}

func TestResponseMemory_ASlowClientMakesRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startReserving(t)
		defer w.stop()
		w.sends(t, request(0, hugeReservation, 9000)[:5000])
		if !answered(w.sends(t, request(0, hugeReservation, 0)), 15*time.Second) {
			t.Error("a request that never ends keeps the memory")
		}
	})
}

func TestResponseMemory_AStopEndsTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startReserving(t)
		w.sends(t, request(1, hugeReservation, 0))
		w.sends(t, request(0, hugeReservation, 0))
		began := time.Now()
		w.stop()
		if took := time.Since(began); took > 2*time.Second || w.echo.begun.Load() != 0 {
			t.Errorf("the stop took %v, and %d requests began", took, w.echo.begun.Load())
		}
	})
}
