package server_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/api"
	"holdfast/internal/serving/server"
	"holdfast/tests/harness/logtest"
)

// echo answers every request with its correlation id in the header. Version 1
// requests wait until they are let go, the connection ends behind the answer to a version 2
// request, and version 3 requests are answered at length.
type echo struct {
	mu    sync.Mutex
	held  []*held
	begun atomic.Int64
	// waited is the Waited of the last request that was answered at once.
	waited atomic.Int64
	// patience is how long version 1 requests may wait; 0: a minute.
	patience time.Duration
	// racing lets them go on another goroutine while they are being parked, and late right
	// after the first look at them.
	racing, late bool
	asks         func(*api.Conn) // hears of each version 0 request; nil: nobody
}

// longReply is how much version 3 requests are answered with.
const longReply = 100 << 10

type held struct {
	request  api.Request
	mu       sync.Mutex
	done     bool
	deadline time.Time
	given    atomic.Bool // up
	late     bool
	revoked  atomic.Bool
	shape    func(*api.Reply) // changes the reply; it may be nil
}

func (h *held) Finish(expired bool) (*api.Reply, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.late {
		h.late, h.done = false, true
		h.request.Conn.Wake()
		<-time.After(time.Millisecond) // who hears that has heard it
		return nil, false
	}
	if !h.done && !expired {
		return nil, false
	}
	reply := api.NewReply(&h.request)
	if h.shape != nil {
		h.shape(reply)
	}
	return reply, true
}
func (h *held) Deadline() time.Time { return h.deadline }
func (h *held) Abandon()            { h.given.Store(true) }
func (h *held) Holds() bool         { return true }
func (h *held) Idle() bool          { return false }

func (e *echo) Limits(*api.Conn, kafka.APIKey) (int, int) { return 64 << 10, 2 }

// Order goes by the key: see ordered.
func (e *echo) Order(_ *api.Conn, key kafka.APIKey) api.Order {
	return cmp.Or(orderOfKey[key], api.Overlaps)
}

func (e *echo) Begin(r *api.Request) (*api.Reply, api.Pending) {
	if r.Header.Version == 1 {
		h := &held{request: *r, deadline: r.Received.Add(cmp.Or(e.patience, time.Minute)), late: e.late}
		if e.racing {
			go h.release()
			return nil, h
		}
		e.mu.Lock()
		e.held = append(e.held, h)
		e.mu.Unlock()
		return nil, h
	}
	e.begun.Add(1)
	e.waited.Store(int64(r.Waited))
	if e.asks != nil {
		e.asks(r.Conn)
	}
	reply := api.NewReply(r)
	if r.Header.Version == 2 {
		reply.MakeLast()
	}
	if r.Header.Version == 3 {
		reply.Append(make([]byte, longReply))
	}
	return reply, nil
}

func (e *echo) release(i int) {
	e.mu.Lock()
	h := e.held[i]
	e.mu.Unlock()
	h.release()
}

func (h *held) release() {
	h.mu.Lock()
	h.done = true
	h.mu.Unlock()
	h.request.Conn.Wake()
}

// request is a frame of ListOffsets (any key would do) in a version that tells
// echo what to do.
func request(version int16, correlation int32, padding int) []byte {
	body := binary.BigEndian.AppendUint16(nil, 2)
	body = binary.BigEndian.AppendUint16(body, uint16(version))
	body = binary.BigEndian.AppendUint32(body, uint32(correlation))
	body = binary.BigEndian.AppendUint16(body, 0xffff) // no client id
	body = append(body, make([]byte, padding)...)
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)
}

type world struct {
	server *server.Server
	net    *vnet.Mem
	echo   *echo
	wall   *clock.Wall
	said   logtest.Buffer

	latencies server.Latencies
}

func start(t *testing.T, change func(*server.Limits)) *world {
	t.Helper()
	w := &world{net: vnet.NewMem(&clock.Wall{}, 1), echo: &echo{}, wall: &clock.Wall{}}
	limits := server.DefaultLimits()
	if change != nil {
		change(&limits)
	}
	o := server.Options{Handler: w.echo, Clock: w.wall, Limits: limits, Log: slog.New(slog.NewTextHandler(&w.said, nil))}
	o.Latencies = &w.latencies
	if limits.ResponseMemory == responseMemory {
		o.ResponseBytes = reservedByID
	}
	w.server = server.New(o)
	l, err := w.net.Listen("broker:9092")
	if err != nil {
		t.Fatal(err)
	}
	w.server.Serve(server.Listener{Name: "PLAINTEXT", Listener: l})
	return w
}

func (w *world) stop() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	w.server.Stop(ctx)
}

func (w *world) dial(t *testing.T) net.Conn {
	t.Helper()
	c, err := w.net.Dial("broker:9092", time.Second)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// correlations reads n replies and returns their correlation ids.
func correlations(t *testing.T, c net.Conn, n int) []int32 {
	t.Helper()
	var out []int32
	for range n {
		var head [8]byte
		if _, err := io.ReadFull(c, head[:]); err != nil {
			t.Fatalf("after replies %v: %v", out, err)
		}
		if size := binary.BigEndian.Uint32(head[:]); size > 4 {
			io.CopyN(io.Discard, c, int64(size-4))
		}
		out = append(out, int32(binary.BigEndian.Uint32(head[4:])))
	}
	return out
}

func TestServer_RepliesInRequestOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, nil)
		defer w.stop()
		c := w.dial(t)
		defer c.Close()
		var all []byte
		for i, version := range []int16{0, 1, 0, 1, 0} {
			all = append(all, request(version, int32(i), i*1000)...)
		}
		c.Write(all)
		synctest.Wait()
		w.echo.release(1) // the later one first
		synctest.Wait()
		w.echo.release(0)
		got := correlations(t, c, 5)
		for i, id := range got {
			if id != int32(i) {
				t.Fatalf("replies %v, want request order", got)
			}
		}
	})
}

// A connection whose replies had to wait keeps one goroutine for the next of them, and
// gives it up when there is none for a while.
func TestServer_OneGoroutineForRepliesThatWait(t *testing.T) {
	for last := 0; last != runtime.NumGoroutine(); (clock.Real{}).Sleep(10 * time.Millisecond) {
		last = runtime.NumGoroutine() // those of the tests before end yet
	}
	synctest.Test(t, func(t *testing.T) {
		w := start(t, nil)
		defer w.stop()
		c := w.dial(t)
		defer c.Close()
		synctest.Wait()
		idle := runtime.NumGoroutine()
		for i := range 3 {
			c.Write(request(1, int32(i), 0))
			synctest.Wait()
			if n := runtime.NumGoroutine(); n != idle+1 {
				t.Fatalf("%d goroutines more while reply %d waits, want 1", n-idle, i)
			}
			w.echo.release(i)
			correlations(t, c, 1)
			synctest.Wait()
			if n := runtime.NumGoroutine(); n != idle+1 {
				t.Fatalf("%d goroutines more after reply %d, want 1", n-idle, i)
			}
		}
		<-time.After(1500 * time.Millisecond)
		synctest.Wait()
		if n := runtime.NumGoroutine(); n != idle {
			t.Errorf("%d goroutines more on an idle connection", n-idle)
		}
	})
}

func TestServer_PausesReadingAtTheParkedLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, func(l *server.Limits) { l.Parked = 4 })
		defer w.stop()
		c := w.dial(t)
		defer c.Close()
		go func() {
			for i := range 100 {
				c.Write(request(1, int32(i), 100))
			}
		}()
		synctest.Wait()
		w.echo.mu.Lock()
		begun := len(w.echo.held)
		w.echo.mu.Unlock()
		if begun > 5 {
			t.Errorf("%d requests begun with 4 places", begun)
		}
		go func() {
			for i := range 100 {
				for {
					w.echo.mu.Lock()
					ok := i < len(w.echo.held)
					w.echo.mu.Unlock()
					if ok {
						break
					}
					clock.Real{}.Sleep(time.Millisecond)
				}
				w.echo.release(i)
			}
		}()
		if got := correlations(t, c, 100); got[99] != 99 {
			t.Errorf("last reply %d", got[99])
		}
	})
}

// A client that asks for much and reads nothing holds a megabyte of replies and a few that
// are under way, however much it asks for; when it reads it gets all of them.
func TestServer_RepliesThatNobodyReadsAreFew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, nil)
		defer w.stop()
		c := w.dial(t)
		defer c.Close()
		const asked = 200
		c.Write(request(1, 0, 0)) // what follows waits behind it
		synctest.Wait()
		go func() {
			for i := range asked {
				c.Write(request(3, int32(i+1), 0))
			}
		}()
		synctest.Wait()
		if n := w.echo.begun.Load(); n > (1<<20)/longReply+2 {
			t.Errorf("%d replies of %d bytes are kept", n, longReply)
		}
		w.echo.release(0)
		if got := correlations(t, c, asked+1); got[asked] != asked {
			t.Errorf("replies %v", got)
		}
	})
}

// TestServer_ClosesBadAndSlowConnections: each in its time, and with one line that says
// who and why. To be idle is no fault, and only counted.
func TestServer_ClosesBadAndSlowConnections(t *testing.T) {
	longID := request(0, 1, 0)
	binary.BigEndian.PutUint16(longID[12:], 100)
	cases := []struct {
		name string
		send []byte
		wait time.Duration
		says string
	}{
		{"negative size", []byte{0xff, 0xff, 0xff, 0xff}, time.Second, "frame of -1 bytes, a request has 8 to"},
		{"size zero", []byte{0, 0, 0, 0}, time.Second, "frame of 0 bytes, a request has 8 to"},
		{"larger than the api takes", request(0, 1, 70<<10)[:64], time.Second, "for ListOffsets, which takes at most 65536"},
		{"a client id longer than the frame", longID, time.Second, "bad request"},
		{"a first frame that never ends", request(0, 1, 1000)[:100], 40 * time.Second, "does not arrive"},
		{"a frame that never ends", append(request(0, 1, 0), request(0, 1, 1000)[:100]...), 40 * time.Second, "does not arrive"},
		{"a large frame that never ends", append(request(0, 1, 0), request(0, 1, 30000)[:5000]...), 40 * time.Second, "does not arrive"},
		{"no request at all", nil, 11 * time.Minute, ""},
		{"idle", request(0, 1, 0), 11 * time.Minute, ""},
	}
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := start(t, nil)
				defer w.stop()
				c := w.dial(t)
				defer c.Close()
				c.Write(tc.send)
				began := time.Now()
				_, err := io.Copy(io.Discard, c)
				if took := time.Since(began); took > tc.wait {
					t.Errorf("closed after %v, want at most %v (%v)", took, tc.wait, err)
				}
				if tc.says != "" {
					w.saidOnce(t, tc.says, c)
				} else if idle := w.server.Stats().ClosedIdle.Load(); idle != 1 {
					t.Errorf("%d closed as idle, want 1", idle)
				} else {
					w.saidOnce(t, "it is idle", c)
				}
			})
		})
	}
}

// saidOnce wants one line in the log, about this client.
func (w *world) saidOnce(t *testing.T, why string, c net.Conn) {
	t.Helper()
	synctest.Wait()
	said := w.said.String()
	if strings.Count(said, "\n") != 1 || !strings.Contains(said, why) || !strings.Contains(said, "client="+c.LocalAddr().String()) {
		t.Errorf("said %q, want one line with %q about %v", said, why, c.LocalAddr())
	}
}

// TestServer_EverybodyIsAnonymous: nobody can log in yet, and who asks is what every
// request is judged by.
func TestServer_EverybodyIsAnonymous(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, nil)
		defer w.stop()
		c := w.dial(t)
		defer c.Close()
		c.Write(request(1, 0, 0))
		synctest.Wait()
		if who := w.echo.held[0].request.Conn.Principal; who != "User:ANONYMOUS" {
			t.Errorf("a connection's principal is %q", who)
		}
		w.echo.release(0)
		correlations(t, c, 1)
	})
}

// TestServer_ClosesWhoNeverReads: a client that sends and never reads holds its place
// until a reply has made no progress for as long as one may.
func TestServer_ClosesWhoNeverReads(t *testing.T) {
	const limit = 50 * time.Second // longer than the other limits
	synctest.Test(t, func(t *testing.T) {
		w := start(t, func(l *server.Limits) { l.Write = limit })
		defer w.stop()
		c := w.dial(t)
		defer c.Close()
		frames := bytes.Repeat(request(0, 1, 0), 1000)
		began := time.Now()
		for err := error(nil); err == nil; {
			_, err = c.Write(frames)
		}
		if took := time.Since(began); took < limit || took > limit+5*time.Second {
			t.Errorf("closed after %v, want about %v", took, limit)
		}
		synctest.Wait()
		if s := w.server.Stats(); s.ClosedSlow.Load() != 1 || s.Open.Load() != 0 {
			t.Errorf("%d closed as slow, %d open", s.ClosedSlow.Load(), s.Open.Load())
		}
		w.saidOnce(t, "does not read replies", c)
	})
}

// TestServer_TheWallClockIsSet: nobody is idle or slow because it was, nor patient.
func TestServer_TheWallClockIsSet(t *testing.T) {
	for _, skew := range []time.Duration{time.Hour, -time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			w := start(t, nil)
			defer w.stop()
			c := w.dial(t)
			defer c.Close()
			c.Write(request(0, 1, 0))
			correlations(t, c, 1)
			w.wall.Set(skew)
			<-time.After(5 * time.Second)
			c.Write(request(0, 2, 0))
			correlations(t, c, 1)
			began := time.Now()
			_, _ = io.Copy(io.Discard, c)
			if took := time.Since(began); took < 9*time.Minute || took > 11*time.Minute {
				t.Errorf("set by %v: an idle connection is closed after %v", skew, took)
			}
		})
	}
}

func TestServer_DeadlineAnswersWithoutWake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, nil)
		defer w.stop()
		c := w.dial(t)
		defer c.Close()
		began := time.Now()
		c.Write(request(1, 7, 0))
		correlations(t, c, 1)
		if took := time.Since(began); took < time.Minute || took > 2*time.Minute {
			t.Errorf("answered after %v, want the deadline of one minute", took)
		}
	})
}

// The goroutine that rests hears the deadline, also of the second request and the third, and
// the end of the connection.
func TestServer_WhoRestsWaitsToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, nil)
		defer w.stop()
		w.echo.patience = 10 * time.Millisecond
		c := w.dial(t)
		for i := range 5 {
			began := time.Now()
			c.Write(request(1, int32(i), 0))
			correlations(t, c, 1)
			if took := time.Since(began); took != w.echo.patience {
				t.Errorf("request %d: answered after %v, want the deadline of %v", i, took, w.echo.patience)
			}
		}
		w.echo.patience = time.Minute
		c.Write(request(1, 9, 0))
		synctest.Wait()
		c.Close()
		<-time.After(2 * time.Minute)
		if last := w.echo.held[5]; !last.given.Load() && !last.done {
			t.Error("the connection is gone, and its request still waits")
		}
	})
}

// What happens between the look at a request and its parking is not missed.
func TestServer_HearsWhatHappenedBeforeParking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, nil)
		defer w.stop()
		w.echo.late = true
		c := w.dial(t)
		defer c.Close()
		for i := range 5 {
			began := time.Now()
			c.Write(request(1, int32(i), 0))
			correlations(t, c, 1)
			if took := time.Since(began); took > 10*time.Millisecond {
				t.Errorf("request %d: answered after %v", i, took)
			}
		}
	})
}

// The same in real time, with real races.
func TestServer_NoWakeIsLostWhileParking(t *testing.T) {
	w := start(t, nil)
	defer w.stop()
	w.echo.racing = true
	c := w.dial(t)
	defer c.Close()
	late := time.AfterFunc(3*time.Minute, func() { _ = c.Close() }) // ends a hang; the read reports it
	defer late.Stop()
	for i := range 20_000 {
		c.Write(request(1, int32(i), 0))
		if i%3 == 0 { // two at once
			c.Write(request(1, int32(i), 0))
			correlations(t, c, 1)
		}
		correlations(t, c, 1)
	}
}

func TestServer_MemoryIsAdmittedBeforeItIsAllocated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, func(l *server.Limits) { l.ClientMemory = 100 << 10 })
		defer w.stop()
		var conns []net.Conn
		for range 3 { // each declares 40 KiB with factor 2: only one fits
			c := w.dial(t)
			defer c.Close()
			c.Write(request(0, 1, 40<<10)[:8<<10])
			conns = append(conns, c)
		}
		synctest.Wait()
		rest := request(0, 1, 40<<10)[8<<10:]
		for _, c := range conns {
			go c.Write(rest)
		}
		for i, c := range conns {
			if got := correlations(t, c, 1); got[0] != 1 {
				t.Errorf("connection %d: reply %v", i, got)
			}
		}
	})
}

func TestServer_StopLetsRepliesLeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, nil)
		c := w.dial(t)
		defer c.Close()
		c.Write(request(1, 9, 0))
		synctest.Wait()
		go func() {
			clock.Real{}.Sleep(100 * time.Millisecond)
			w.echo.release(0)
		}()
		stopped := make(chan struct{})
		go func() { w.stop(); close(stopped) }()
		if got := correlations(t, c, 1); got[0] != 9 {
			t.Errorf("reply %v", got)
		}
		if n, err := io.Copy(io.Discard, c); n != 0 || err != nil {
			t.Errorf("after stop: %d bytes, %v", n, err)
		}
		<-stopped
	})
}

func TestServer_ConnectionLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, func(l *server.Limits) { l.Connections = 2 })
		defer w.stop()
		for i := range 3 {
			c := w.dial(t)
			defer c.Close()
			c.Write(request(0, int32(i), 0))
			var b [8]byte
			_, err := io.ReadFull(c, b[:])
			if (err == nil) != (i < 2) {
				t.Errorf("connection %d: %v", i, err)
			}
			if err != nil && !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("refused with %v, want a reset", err)
			}
		}
	})
}

// TestServer_StopResetsWhoHasNoAnswer: an end before the first answer is a wrong
// configuration to some clients.
func TestServer_StopResetsWhoHasNoAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, nil)
		fresh, served := w.dial(t), w.dial(t)
		defer fresh.Close()
		defer served.Close()
		served.Write(request(0, 1, 0))
		correlations(t, served, 1)
		w.stop()
		if _, err := fresh.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("without an answer: %v, want a reset", err)
		}
		if _, err := served.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("after an answer: %v, want an end", err)
		}
	})
}

// TestServer_BrokersGetInWhereClientsDoNot: what comes after the last connection of
// clients has to begin with a broker's proof.
func TestServer_BrokersGetInWhereClientsDoNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, func(l *server.Limits) { l.Connections, l.BrokerReserve = 1, 2 })
		defer w.stop()
		say := func(key uint16) (answered bool) {
			c := w.dial(t)
			t.Cleanup(func() { _ = c.Close() })
			f := request(0, 1, 1)
			binary.BigEndian.PutUint16(f[4:], key)
			c.Write(f)
			var b [8]byte
			_, err := io.ReadFull(c, b[:])
			return err == nil
		}
		hello, fetch := uint16(wire.KeyBrokerHello), uint16(wire.KeyFetch)
		for i, step := range []struct {
			key      uint16
			answered bool
		}{{fetch, true}, {fetch, false}, {hello, true}, {fetch, false}, {hello, true}, {hello, false}} {
			if got := say(step.key); got != step.answered {
				t.Errorf("connection %d: answered %v, want %v", i, got, step.answered)
			}
			synctest.Wait()
		}
	})
}

func TestRequest_RoundTrip(t *testing.T) {
	f := request(3, 5, 2)
	var r api.Request
	if err := r.Parse(f[4:]); err != nil || r.Header.CorrelationID != 5 || !bytes.Equal(f[:4], []byte{0, 0, 0, 12}) {
		t.Errorf("%+v %v", r.Header, err)
	}
}
