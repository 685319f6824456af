package server

import (
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/security/quota"
	"holdfast/internal/security/quota/usage"
	"holdfast/internal/serving/api"
	"holdfast/internal/serving/quotasvc"
)

// steppingClock advances by `step` whenever it is read, so that any measured work has a cost.
type steppingClock struct {
	clock.Real
	step    time.Duration
	elapsed atomic.Int64
}

func (c *steppingClock) Now() time.Time                  { return time.Unix(1, c.elapsed.Add(int64(c.step))) }
func (c *steppingClock) Since(t time.Time) time.Duration { return c.Now().Sub(t) }

// timedPair is a connection on a real socket whose client has one quota.
type timedPair struct {
	c       *conn
	client  net.Conn
	clock   *steppingClock
	charged func() time.Duration // The request time that the client was charged, up to 100 ms.
}

func newTimedPair(t *testing.T, encrypted bool, kind quota.Kind) timedPair {
	t.Helper()
	c, client := encryptedPair(t)
	p := timedPair{c: c, client: client, clock: &steppingClock{step: time.Microsecond}}
	if !encrypted {
		c.stream = c.nc
		p.client = client.NetConn()
	}
	c.s.o.Clock = p.clock
	c.s.unread.max = 1 << 40
	user := quota.Entity{User: quota.Only("ann")}
	meter := &quotasvc.Meter{Accounts: usage.NewTracker(), Clock: &steppingClock{}}
	meter.QuotasFor(&c.api.Throttle, quota.None().With(user, kind, 1), quotasvc.Identity{User: "User:ann"})
	now := meter.Clock.Now()
	account := meter.Accounts.Account(quota.RequestTime, user, now)
	account.Spend(quota.Window.Seconds(), 1, now) // Without the burst, the debt shows every charge.
	p.charged = func() time.Duration { return account.Spend(0, 1, now) / 100 }
	return p
}

// stall lets an hour pass at a moment when the timer's operation waits for the client.
func (p timedPair) stall(t *testing.T, timer *ioTimer) {
	t.Helper()
	for began := time.Now(); time.Since(began) < 30*time.Second; time.Sleep(time.Millisecond) {
		timer.mu.Lock()
		waits := timer.isOn.Load() && timer.since.IsZero()
		if waits {
			p.clock.elapsed.Add(int64(time.Hour))
		}
		timer.mu.Unlock()
		if waits {
			return
		}
	}
	t.Fatal("the timer was not paused while the socket waited for the client")
}

func (p timedPair) wantOnlyWorkCharged(t *testing.T) {
	t.Helper()
	if got := p.charged(); got == 0 || got >= 100*time.Millisecond {
		t.Errorf("the client was charged %s, want the microseconds of work without the hours of waiting", got)
	}
}

func replyOf(bytes int) *api.Reply {
	r := api.NewReply(&api.Request{})
	r.Append(make([]byte, bytes))
	return r
}

func withAndWithoutTLS(t *testing.T, test func(t *testing.T, encrypted bool)) {
	t.Run("plain", func(t *testing.T) { test(t, false) })
	t.Run("TLS", func(t *testing.T) { test(t, true) })
}

func TestRequestTime_CountsReadingButNotASlowSender(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, encrypted bool) {
		p := newTimedPair(t, encrypted, quota.RequestTime)
		done := make(chan error, 1)
		go func() { done <- p.c.need(3) }()
		for _, b := range []byte("abc") {
			p.stall(t, &p.c.reading)
			if _, err := p.client.Write([]byte{b}); err != nil {
				t.Fatal(err)
			}
		}
		if err := <-done; err != nil || string(p.c.buf[:3]) != "abc" {
			t.Fatalf("read %q, %v, want abc", p.c.buf[:3], err)
		}
		p.wantOnlyWorkCharged(t)
		_ = p.client.Close()
		if err := p.c.need(4); err != io.ErrUnexpectedEOF {
			t.Errorf("read after the client has closed: %v, want %v", err, io.ErrUnexpectedEOF)
		}
	})
}

func TestRequestTime_CountsWritingButNotASlowReceiver(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, encrypted bool) {
		for _, replies := range [][]*api.Reply{{replyOf(1 << 20)}, {replyOf(1 << 20), replyOf(1)}} {
			p := newTimedPair(t, encrypted, quota.RequestTime)
			if err := p.c.nc.(*net.TCPConn).SetWriteBuffer(64 << 10); err != nil {
				t.Fatal(err)
			}
			var size int64
			for _, r := range replies {
				size += r.Seal()
			}
			isAlive := make(chan bool, 1)
			go func() { isAlive <- p.c.writeAll(replies) }()
			p.stall(t, &p.c.writing)
			if _, err := io.CopyN(io.Discard, p.client, size); err != nil || !<-isAlive {
				t.Fatalf("the replies have not arrived: %v", err)
			}
			p.wantOnlyWorkCharged(t)
		}
	})
}

func TestRequestTime_IsNotMeasuredWithoutThatQuota(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, encrypted bool) {
		other := newTimedPair(t, encrypted, quota.ProducedBytes)
		deleted := newTimedPair(t, encrypted, quota.RequestTime)
		deleted.c.api.Throttle.ForgetQuotas()
		for _, p := range []timedPair{other, deleted} {
			if _, err := p.client.Write([]byte("a")); err != nil {
				t.Fatal(err)
			}
			if err := p.c.need(1); err != nil || !p.c.write(replyOf(1)) {
				t.Fatalf("the request has failed: %v", err)
			}
			if reads := time.Duration(p.clock.elapsed.Load()) / p.clock.step; reads != 0 {
				t.Errorf("the clock was read %d times, want 0", reads)
			}
		}
	})
}
