package datadir

import (
	"testing"
	"time"

	"holdfast/tests/harness/sizetest"
)

// steadyLoad feeds a saturation with batches of 16 KB that go to its logs in turn.
type steadyLoad struct {
	saturation
	logs []logLoad
	next int
	now  time.Time
}

// run lets each batch wait for the given time, and returns the share of the batches that bypassed the journal.
func (s *steadyLoad) run(length time.Duration, rate int, wait time.Duration) float64 {
	batches, bypassed := 0, 0
	for end := s.now.Add(length); s.now.Before(end); batches++ {
		s.now = s.now.Add(loadBatch * time.Microsecond / time.Duration(rate))
		s.backlog = int64(rate) * wait.Microseconds()
		s.next = (s.next + 1) % len(s.logs)
		if s.appended(&s.logs[s.next], loadBatch, true, s.now) {
			bypassed++
		}
	}
	return float64(bypassed) / float64(batches)
}

func TestSaturation_Phases(t *testing.T) {
	const ms = time.Millisecond
	// A phase has a rate in MB/s, a wait, and whether batches bypass the journal once the rule has had 5 s to notice.
	type phase struct {
		rate     int
		wait     time.Duration
		bypasses bool
	}
	for name, c := range map[string]struct {
		logs   int
		phases []phase
	}{
		"a saturated disk":            {100, []phase{{55, 100 * ms, true}, {72, 100 * ms, true}}},
		"the lane ends the wait":      {100, []phase{{55, 100 * ms, true}, {65, 5 * ms, true}}},
		"the load falls":              {100, []phase{{55, 100 * ms, true}, {40, 5 * ms, false}, {55, 100 * ms, true}}},
		"a wait between the bounds":   {6, []phase{{55, 15 * ms, false}, {55, 25 * ms, true}, {55, 15 * ms, true}, {55, 5 * ms, false}}},
		"a light load on a slow disk": {10, []phase{{30, time.Second, false}}},
		"a fast disk":                 {100, []phase{{400, 5 * ms, false}}},
		"thousands of logs":           {2000, []phase{{55, 100 * ms, false}, {55, 5 * time.Second, false}}},
	} {
		s := &steadyLoad{logs: make([]logLoad, c.logs), now: time.Unix(1, 0)}
		for i, p := range c.phases {
			s.run(5*time.Second, p.rate, p.wait)
			if share := s.run(10*time.Second, p.rate, p.wait); share != map[bool]float64{true: 1}[p.bypasses] {
				t.Errorf("%s, phase %d: a share of %.3f bypassed the journal; want all: %t, or else none", name, i, share, p.bypasses)
			}
		}
	}
}

func TestSaturation_GivesUpASlowerLane(t *testing.T) {
	s := &steadyLoad{logs: make([]logLoad, 100), now: time.Unix(1, 0)}
	const step = 100 * time.Millisecond
	trials, inLane := 0, time.Duration(0)
	for range time.Hour / step {
		wasBypassing, rate := s.busyRate > 0, 80
		if wasBypassing {
			rate, inLane = 66, inLane+step
		}
		s.run(step, rate, 100*time.Millisecond)
		if !wasBypassing && s.busyRate > 0 {
			trials++
		}
	}
	if trials < 2 || trials > 10 || inLane > 2*time.Second*time.Duration(trials) {
		t.Errorf("the lane was tried %d times in an hour, for %v; want 2 to 10 trials of at most 2 s", trials, inLane)
	}
}

func TestSaturation_ForgetsADiskThatWasSlow(t *testing.T) {
	s := &steadyLoad{logs: make([]logLoad, 100), now: time.Unix(1, 0)}
	s.run(10*time.Second, 35, time.Second)
	before := s.run(journalRateLife, 45, 5*time.Millisecond)
	if after := s.run(time.Minute, 45, 5*time.Millisecond); before < 0.9 || after != 0 {
		t.Errorf("shares of %.3f and then %.3f bypassed the journal, want nearly all and then none", before, after)
	}
}

func TestSaturation_LeavesOthersInTheJournal(t *testing.T) {
	s := &steadyLoad{logs: make([]logLoad, 100), now: time.Unix(1, 0)}
	if share := s.run(400*time.Millisecond, 55, time.Second) + s.run(5*time.Second, 55, time.Millisecond); share != 0 {
		t.Errorf("a share of %.3f bypassed the journal after one stall, want none", share)
	}
	var quiet logLoad
	for range 80 {
		s.run(100*time.Millisecond, 55, 100*time.Millisecond)
		if s.appended(&quiet, 1000, true, s.now) {
			t.Fatal("a quiet log bypassed the journal beside busy ones")
		}
	}
	s.now = s.now.Add(time.Minute)
	if s.run(time.Second, 1, 0) != 0 {
		t.Error("batches bypassed the journal after a pause")
	}
}

func TestSaturation_OnAModelledVolume(t *testing.T) {
	sizetest.SkipSweep(t)
	for _, c := range []struct {
		load   writeLoad
		isOnce bool
	}{
		{writeLoad{logs: 100, duration: 20 * time.Second}, true},
		{writeLoad{logs: 100, rate: 45, duration: 20 * time.Second}, false},
		{writeLoad{logs: 2000, duration: 20 * time.Second}, false},
	} {
		result := c.load.model(t, basicVolume)
		if written := float64(result.traffic.bytes) / 1e6 / result.megabytes(); (written < 1.5) != c.isOnce {
			t.Errorf("%+v: the disk wrote each byte %.2f times; want once: %t", c.load, written, c.isOnce)
		}
	}
}
