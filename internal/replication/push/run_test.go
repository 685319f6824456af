package push

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/security/auth/seal"
)

// wired is a pair whose leader pushes through Streams, over an encrypted connection in memory. The test reads the follower's end.
type wired struct {
	*pair
	far      net.Conn
	accepted chan net.Conn
	in       []byte // in holds an incomplete frame.
}

func withWired(t *testing.T, test func(*testing.T, *wired)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		x := &wired{pair: newPair(t), accepted: make(chan net.Conn, 1)}
		x.sender.Lost()
		x.wantFetching()
		s := New(Options{Dial: x.dial, Clock: clock.Real{}, Log: slog.New(slog.DiscardHandler)})
		defer s.Close()
		x.offer.To = s.To(follows)
		x.sender = s.mu.to[follows]
		x.connect()
		test(t, x)
	})
}

func (x *wired) dial(context.Context, kafka.BrokerID) (net.Conn, error) {
	m := vnet.NewMem(clock.Real{}, 1)
	l, err := m.Listen("follower:1")
	if err != nil {
		return nil, err
	}
	go func() {
		below, _ := l.Accept()
		far, _, _ := new(seal.Policy).Server(below) // The client's side reports a failure.
		x.accepted <- far
	}()
	below, err := m.Dial("follower:1", 0)
	if err != nil {
		return nil, err
	}
	near, _, err := new(seal.Policy).Client(below)
	return near, err
}

// connect opens the stream, and leaves it idle.
func (x *wired) connect() {
	x.sender.Ready()
	x.far, x.in = <-x.accepted, nil
	synctest.Wait()
	x.beginPushing()
	x.write(10)
	x.wantCommitted()
}

// wantCommitted lets the follower read, flush and report all that the leader has.
func (x *wired) wantCommitted() {
	x.t.Helper()
	x.must(x.leader.dir.Barrier(x.t.Context()))
	x.must(x.far.SetReadDeadline(time.Now().Add(time.Millisecond)))
	for buf := make([]byte, 64<<10); ; {
		n, err := x.far.Read(buf)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
		x.must(err)
		x.in = append(x.in, buf[:n]...)
		used, _, err := x.receiver.Take(x.in)
		x.must(err)
		x.in = x.in[used:]
	}
	x.flush()
	x.receiver.Progressed(x.follower.Partition)
	_, err := x.far.Write(x.receiver.Next(nil))
	x.must(err)
	synctest.Wait()
	if got, want := x.committed(), x.leader.Log().End(); got != want {
		x.t.Fatalf("the high watermark is %d, want %d", got, want)
	}
}

// writeLone appends a record, and reports whether Append has pushed it itself.
func (x *pair) writeLone(size int, w *purgatory.Waiter) bool {
	result := x.append(size, partition.AppendRequest{CallerPushes: true, Waiter: w})
	return result.IsPushedAlone()
}

// fill writes lone batches to a follower that reports and does not read, until the connection has taken only a part of one.
func (x *wired) fill() {
	for range 256<<10/30_000 + 1 {
		if !x.writeLone(30_000, nil) {
			x.t.Fatal("a batch for an idle stream was not pushed by its append")
		}
		x.sender.noteReport(x.leader.ID()) // Unlike a report on the stream, this does not let the writing goroutine run first.
	}
}

// countingDriver counts how a Sender asks for writes.
type countingDriver struct {
	Driver
	woken, here int
}

func (d *countingDriver) Send()     { d.woken++ }
func (d *countingDriver) SendHere() { d.here++ }

func TestLone_OnlyAnIdleStreamIsWrittenByTheAppend(t *testing.T) {
	x := newPair(t)
	d := &countingDriver{Driver: x}
	x.sender.driver = d
	for round := 1; round <= 3; round++ {
		for i := range 2 {
			if got := x.writeLone(100, nil); got != (i == 0) {
				t.Fatalf("write %d after a report: pushed alone = %t, want that only of the first", i, got)
			}
			x.deliver()
		}
		if d.here != round || d.woken != round {
			t.Fatalf("%d writes by appends and %d wakeups, want %d of each", d.here, d.woken, round)
		}
		x.flush()
		x.report()
	}
}

func TestLone_OnlyAReportAnswers(t *testing.T) {
	for want, complete := range map[string]func(*pair){
		"answered": func(x *pair) { x.deliver(); x.flush(); x.report() },
		"woken":    func(x *pair) { x.lead(leads) }, // The caller of a change of the ISR may hold locks.
	} {
		x, got := newPair(t), ""
		w := purgatory.New(1, func() { got += "woken" })
		w.SetAnswer(func() {
			x.leader.Offsets() // This takes the partition's lock.
			got += "answered"
		})
		x.writeLone(100, w)
		x.must(x.leader.dir.Barrier(t.Context()))
		complete(x)
		if got != want {
			t.Errorf("the request was %q, want %q", got, want)
		}
	}
}

func TestLone_IsWrittenWhenAppendReturns(t *testing.T) {
	withWired(t, func(t *testing.T, x *wired) {
		for range 20 {
			x.writeLone(100, nil)
			if left := x.sender.Next(nil); len(left) > 0 {
				t.Fatalf("%d bytes are left to the writing goroutine, want none", len(left))
			}
			x.wantCommitted()
		}
	})
}

func TestLone_DoesNotWaitForAFollowerThatDoesNotRead(t *testing.T) {
	for _, isGoroutineBlocked := range []bool{false, true} {
		withWired(t, func(t *testing.T, x *wired) {
			began := time.Now()
			x.fill()
			if isGoroutineBlocked { // Otherwise it has most likely not begun to write the rest of the frame.
				synctest.Wait()
			}
			x.writeLone(100, nil)
			if waited := time.Since(began); waited > 0 {
				t.Fatalf("the appends waited for %v, want no wait", waited)
			}
			x.wantCommitted()
		})
	}
}

func TestLone_TheStreamHasJustEnded(t *testing.T) {
	x := newPair(t)
	x.sender.driver = &outgoing{sender: x.sender, turn: make(chan struct{}, 1), alarm: x.clock.NewTimer(time.Hour)}
	x.writeLone(100, nil) // The driver has no connection any more, and the Sender does not know yet.
	if x.deliver() == 0 {
		t.Error("the frame has left the queue, want it to stay until the stream is reported as lost")
	}
}

func TestLone_ANewStreamGetsNothingOfTheLast(t *testing.T) {
	withWired(t, func(t *testing.T, x *wired) {
		x.fill()
		x.must(x.far.Close())
		x.writeLone(100, nil)
		time.Sleep(2 * RetryAfter)
		x.sender.Release() // An append may release its stream this late.
		x.must(x.leader.dir.Barrier(t.Context()))
		x.wantFetching()
		x.connect()
	})
}

func TestLone_RacesWithTheWritingGoroutine(t *testing.T) {
	withWired(t, func(_ *testing.T, x *wired) {
		for range 200 {
			var all sync.WaitGroup
			all.Go(func() { x.writeLone(100, nil) })
			all.Go(func() { x.writeLone(200, nil) })
			all.Go(x.sender.driver.Send)
			x.append(300, partition.AppendRequest{})
			all.Wait()
			x.wantCommitted()
		}
	})
}
