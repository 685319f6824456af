package api

import (
	"errors"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/login"
	"holdfast/internal/serving/loginsvc"
)

// slowExchange is a SASL exchange whose step takes a millisecond. It tracks the peak number of concurrent steps.
type slowExchange struct {
	login.Exchange
	now, most *atomic.Int64
}

func (s slowExchange) Step([]byte) ([]byte, bool, error) {
	n := s.now.Add(1)
	for most := s.most.Load(); n > most && !s.most.CompareAndSwap(most, n); {
		most = s.most.Load()
	}
	<-time.After(time.Millisecond)
	s.now.Add(-1)
	return nil, false, errors.New("wrong")
}

// When all clients reconnect at once, password checks may use only a quarter of the CPUs. A check in progress
// counts as a failed attempt, so concurrency must stay within the attempt limit per address and user: applications
// on one machine often share a user.
func TestLogins_TakeTurns(t *testing.T) {
	for _, c := range []struct{ processors, passwords int64 }{{1, 1}, {2, 1}, {8, 2}, {64, 4}} {
		synctest.Test(t, func(t *testing.T) {
			defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(int(c.processors)))
			a := &API{logins: loginsvc.New(loginsvc.Options{Rand: env.NewSeededRand(1)}, clock.Real{}, meta.Empty)}
			tries := int64(0)
			for _, x := range []struct {
				mechanism string
				want      int64
			}{{kafka.Plain, c.passwords}, {kafka.ScramSHA256, 4}, {kafka.ScramSHA512, 4}, {kafka.OAuthBearer, 100}} {
				var now, most atomic.Int64
				for range 100 {
					r := &Request{Conn: &Conn{}}
					r.Conn.admission.mechanism, r.Conn.admission.exchange = x.mechanism, slowExchange{now: &now, most: &most}
					go func() { _, _, _ = a.stepLogin(r, nil) }()
				}
				<-time.After(time.Second)
				if most.Load() != x.want {
					t.Errorf("%d processors: %d logins by %s compute at once, want %d", c.processors, most.Load(), x.mechanism, x.want)
				}
				// both SCRAM mechanisms share the same slots
				if x.mechanism != kafka.OAuthBearer && x.mechanism != kafka.ScramSHA512 {
					tries += most.Load()
				}
			}
			guard := a.logins.Users(loginsvc.Client{Host: "10.0.0.1", Settings: func() (none config.Login) { return none }}).Guard
			for i := range tries {
				if !guard.Begin("app") {
					t.Errorf("%d processors: of %d right passwords at once, number %d is refused", c.processors, tries, i+1)
				}
			}
		})
	}
}
