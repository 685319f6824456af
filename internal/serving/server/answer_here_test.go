package server_test

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/serving/api"
	"holdfast/internal/serving/server"
)

// parkLone sends a request that waits while the connection's writing goroutine rests.
func (w *world) parkLone(t *testing.T, c net.Conn, correlation int32) *held {
	t.Helper()
	sendAll(t, c, request(1, correlation, 0))
	synctest.Wait()
	w.echo.mu.Lock()
	defer w.echo.mu.Unlock()
	return w.echo.held[len(w.echo.held)-1]
}

// startResting gives the connection a writing goroutine, which then rests.
func (w *world) startResting(t *testing.T, c net.Conn) {
	t.Helper()
	w.parkLone(t, c, 0).release()
	correlations(t, c, 1)
	synctest.Wait()
}

// answer completes the request as the reader of a follower's reports does.
func (h *held) answer() {
	h.mu.Lock()
	h.done = true
	h.mu.Unlock()
	h.request.Conn.Answer(h)
}

func withResting(t *testing.T, change func(*server.Limits), test func(*testing.T, *world, net.Conn)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := start(t, change)
		defer w.stop()
		c := w.dial(t)
		defer func() { _ = c.Close() }()
		w.startResting(t, c)
		test(t, w, c)
	})
}

func wantReplies(t *testing.T, c net.Conn, want ...int32) {
	t.Helper()
	if got := correlations(t, c, len(want)); !slices.Equal(got, want) {
		t.Fatalf("replies = %v, want %v", got, want)
	}
}

func TestAnswer_WritesAndCountsBeforeItReturns(t *testing.T) {
	withResting(t, nil, func(t *testing.T, w *world, c net.Conn) {
		size := w.server.Stats().BytesOut.Load()
		for i := int32(1); i < 50; i++ {
			w.parkLone(t, c, i).answer()
			sent, timed := w.server.Stats().BytesOut.Load(), w.latencies.Other.Coarse().Count
			if sent != int64(i+1)*size || int64(timed) != int64(i+1) {
				t.Fatalf("%d bytes and %d replies are counted, want %d replies of %d bytes", sent, timed, i+1, size)
			}
			wantReplies(t, c, i)
		}
	})
}

// The network takes 256 KiB, so the last reply of the loop is written in part, or not at all.
func TestAnswer_DoesNotWaitForAClientThatDoesNotRead(t *testing.T) {
	for _, size := range []int{60_000, 64<<10 - 8} {
		withResting(t, nil, func(t *testing.T, w *world, c net.Conn) {
			began := time.Now()
			for i := range int32(7) {
				h := w.parkLone(t, c, i)
				h.shape = func(r *api.Reply) { r.Append(make([]byte, size)) }
				h.answer()
			}
			if waited := time.Since(began); waited > 0 {
				t.Fatalf("Answer waited for %v, want no wait", waited)
			}
			sendAll(t, c, request(0, 7, 0))
			wantReplies(t, c, 0, 1, 2, 3, 4, 5, 6, 7)
		})
	}
}

func TestAnswer_TheRestOfAReplyIsTimedAndCounted(t *testing.T) {
	for name, limit := range map[string]func(*server.Limits){
		"time":   func(l *server.Limits) { l.Write = time.Second },
		"memory": func(l *server.Limits) { l.ReplyMemory = 100_000 },
	} {
		withResting(t, limit, func(t *testing.T, w *world, c net.Conn) {
			h := w.parkLone(t, c, 1)
			h.shape = func(r *api.Reply) { r.Append(make([]byte, 1<<20)) }
			h.answer()
			time.Sleep(5 * time.Second)
			if closed := w.server.Stats().ClosedSlow.Load(); closed != 1 {
				t.Errorf("%d connections are closed for the limit of %s, want 1", closed, name)
			}
			other := w.dial(t)
			defer func() { _ = other.Close() }()
			sendAll(t, other, request(0, 2, 0))
			wantReplies(t, other, 2)
		})
	}
}

func TestAnswer_FinishesNoOtherRequest(t *testing.T) {
	withResting(t, nil, func(t *testing.T, w *world, c net.Conn) {
		first := w.parkLone(t, c, 1)
		var isAnswering atomic.Bool
		first.shape = func(*api.Reply) {
			time.Sleep(time.Millisecond) // A fetch may wait for the disk.
			if isAnswering.Load() {
				t.Error("the caller of Answer has finished another request")
			}
		}
		first.done = true
		isAnswering.Store(true)
		first.request.Conn.Answer(&held{}) // The reader has not queued this request yet.
		isAnswering.Store(false)
		wantReplies(t, c, 1)
	})
}

func TestAnswer_WhatHappensMeanwhile(t *testing.T) {
	for name, test := range map[string]struct {
		meanwhile func(*world, net.Conn, *held)
		want      []int32
	}{
		"a wake":          {func(_ *world, _ net.Conn, h *held) { h.request.Conn.Wake() }, []int32{1}},
		"the watch":       {func(*world, net.Conn, *held) { time.Sleep(2 * time.Second) }, []int32{1}},
		"another request": {func(_ *world, c net.Conn, _ *held) { send(c, request(0, 2, 0)) }, []int32{1, 2}},
	} {
		t.Run(name, func(t *testing.T) {
			withResting(t, nil, func(t *testing.T, w *world, c net.Conn) {
				h := w.parkLone(t, c, 1)
				h.shape = func(*api.Reply) {
					test.meanwhile(w, c, h)
					synctest.Wait()
				}
				h.answer()
				wantReplies(t, c, test.want...)
				w.parkLone(t, c, 3).release()
				wantReplies(t, c, 3)
			})
		})
	}
}

// The bubble also fails if a goroutine of the connection is left over.
func TestAnswer_TheConnectionEnds(t *testing.T) {
	for name, test := range map[string]struct {
		shape func(*held, *api.Reply)
		bytes int
	}{
		"closed meanwhile": {func(h *held, _ *api.Reply) { h.request.Conn.End("a test"); synctest.Wait() }, 0},
		"last reply":       {func(_ *held, r *api.Reply) { r.MakeLast() }, 8},
	} {
		t.Run(name, func(t *testing.T) {
			withResting(t, nil, func(t *testing.T, w *world, c net.Conn) {
				h := w.parkLone(t, c, 1)
				h.shape = func(r *api.Reply) { test.shape(h, r) }
				h.answer()
				got, err := io.ReadAll(c)
				if err := errors.Join(err, c.Close()); err != nil || len(got) != test.bytes {
					t.Errorf("read %d bytes with error %v, want %d and the end", len(got), err, test.bytes)
				}
			})
		})
	}
}

func TestAnswer_RacesWithTheWritingGoroutine(t *testing.T) {
	withResting(t, nil, func(t *testing.T, w *world, c net.Conn) {
		for i := range int32(2000) {
			h := w.parkLone(t, c, 2*i)
			go h.request.Conn.Wake()
			go h.answer()
			sendAll(t, c, request(0, 2*i+1, 0))
			wantReplies(t, c, 2*i, 2*i+1)
			synctest.Wait()
		}
	})
}

func TestAnswer_LeavesTLSToTheWritingGoroutine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startTLS(t, tls.NoClientCert, nil)
		defer w.stop()
		c := w.client(t)
		defer func() { _ = c.Close() }()
		w.startResting(t, c)
		w.parkLone(t, c, 1).answer()
		wantReplies(t, c, 1)
	})
}
