package mirror_test

import (
	"math"
	"strings"
	"testing"
	"time"

	"holdfast/internal/copying/mirror"
)

func TestPacer_WaitsAtHalfOfTheRoom(t *testing.T) {
	for _, c := range []struct {
		backlog, room, followerRoom int64
		waits                       bool
	}{{49, 51, 99, false}, {50, 50, 99, true}, {10, 90, 10, true}, {1, -5, 99, true}, {0, -5, 0, false}} {
		var p mirror.Pacer
		if p.Observe(mirror.DiskSample{At: time.Unix(1, 0), Backlog: c.backlog, Room: c.room}); p.Waits(c.followerRoom) != c.waits {
			t.Errorf("%+v: got the opposite", c)
		}
	}
}

func TestPacer_WaitsOnlyWhileEvictionCanProgress(t *testing.T) {
	const hourOfUploads = 3600 * 20 << 20
	var p mirror.Pacer
	s := mirror.DiskSample{At: time.Unix(1, 0), Backlog: hourOfUploads, Cycle: time.Hour}
	wantAfter := func(d time.Duration, blocker string) {
		t.Helper()
		waits := false
		for end := s.At.Add(d); s.At.Before(end); s.At = s.At.Add(5 * time.Second) {
			p.Observe(s)
			waits = p.Waits(math.MaxInt64)
		}
		if waits != (blocker == "") || !strings.Contains(p.Blocker(), blocker) {
			t.Errorf("waits is %v with the blocker %q, want the blocker %q", waits, p.Blocker(), blocker)
		}
	}
	s.IsStoreFailing = true
	wantAfter(30*time.Second, "")
	wantAfter(time.Minute, "cannot use the store")
	s.IsStoreFailing = false
	wantAfter(110*time.Minute, "")
	wantAfter(10*time.Minute, "nothing was evicted for 2h1m")
	s.Backlog *= 2
	wantAfter(time.Minute, "nothing was evicted")
	s.Backlog--
	wantAfter(time.Minute, "")
}

func TestPacer_AllowsForRateLimits(t *testing.T) {
	for _, c := range []struct {
		first, later int64
		want         time.Duration
	}{{64 << 20, 64 << 20, 3 * time.Minute}, {1 << 20, 1 << 20, 2 * time.Hour}, {0, 1 << 20, 2 * time.Hour}, {1 << 20, 0, 2 * time.Hour}} {
		var p mirror.Pacer
		began := time.Unix(1, 0)
		s := mirror.DiskSample{At: began, Backlog: 3600 << 20, RateLimit: c.first}
		for p.Observe(s); p.Waits(0); p.Observe(s) {
			s.At, s.RateLimit = s.At.Add(time.Second), c.later
		}
		if waited := s.At.Sub(began); waited != c.want+time.Second {
			t.Errorf("%+v: the wait ends after %v", c, waited)
		}
	}
}
