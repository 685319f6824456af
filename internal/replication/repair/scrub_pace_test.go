package repair

import (
	"math/rand/v2"
	"testing"
	"time"
)

const (
	day       = 24 * time.Hour
	sixTB     = 6e12
	limitHere = 8 << 20 // the default scrub rate limit
)

// simulatedPass returns the duration and the peak read rate of a scrub pass that runs alongside 5 MB/s of writes.
// syncTime returns the fsync latency for a given second of the pass and scrub rate.
func simulatedPass(pace scrubPace, syncTime func(second int, rate float64) time.Duration) (took time.Duration, fastest float64) {
	var watch loadTracker
	rate, second := 0.0, 0
	for left := float64(pace.stored); left > 0; second++ {
		const rounds = 200
		load := watch.classify(flushStats{bytes: 5e6, rounds: rounds, took: rounds * syncTime(second, rate)}, rate > pace.minRate())
		rate = pace.rate(int64(left), time.Duration(second)*time.Second, load)
		left, fastest = left-rate, max(fastest, rate)
	}
	return time.Duration(second) * time.Second, fastest
}

// noisyDisk models a disk whose fsync takes 1 to 4 ms, and 80 ms for five minutes of every hour.
func noisyDisk() func(int, float64) time.Duration {
	random := rand.New(rand.NewPCG(1, 1))
	return func(second int, _ float64) time.Duration {
		if second%3600 >= 3300 {
			return 80 * time.Millisecond
		}
		return time.Duration(1+random.IntN(4)) * time.Millisecond
	}
}

func TestScrubPace_APassUnderLoadEndsInTime(t *testing.T) {
	for _, c := range []struct {
		pace            scrubPace
		within, atLeast time.Duration
		fastest         float64
	}{
		{scrubPace{limitHere, day, sixTB}, 7 * day, 6 * day, 20e6},
		{scrubPace{limitHere, 30 * day, sixTB}, 30 * day, 28 * day, limitHere},
		{scrubPace{limitHere, day, 1e12}, 36 * time.Hour, day, limitHere},
		{scrubPace{limitHere, day, 200e9}, day, 20 * time.Hour, limitHere},
		{scrubPace{limitHere, day, 1e9}, time.Hour, 0, limitHere / minRateDivisor},
	} {
		took, fastest := simulatedPass(c.pace, noisyDisk())
		if took > c.within || took < c.atLeast || fastest > c.fastest || 2*took > c.pace.maxAge()*11/10 {
			t.Errorf("%+v: a pass takes %v, with up to %.0f bytes a second", c.pace, took, fastest)
		}
	}
}

func TestScrubPace_StandsBackWhileItSlowsSyncs(t *testing.T) {
	pace, seconds, slowed := scrubPace{limitHere, day, 200e9}, 0, 0
	simulatedPass(pace, func(_ int, rate float64) time.Duration {
		if seconds++; rate > 1e6 {
			slowed++
			return 40 * time.Millisecond
		}
		return 2 * time.Millisecond
	})
	if slowed*5 > seconds {
		t.Errorf("syncs were slow in %d of %d seconds", slowed, seconds)
	}
}

// The scrub must not back off because of fsyncs that are just as slow without it.
func TestScrubPace_ADiskThatIsAlwaysSlowIsScrubbed(t *testing.T) {
	took, _ := simulatedPass(scrubPace{limitHere, day, sixTB}, func(int, float64) time.Duration { return 30 * time.Millisecond })
	if took > 7*day {
		t.Errorf("a pass takes %v", took)
	}
}

func TestScrubPace_IsOffWithALimitOfZero(t *testing.T) {
	for _, load := range []diskLoad{diskIdle, diskBusy, diskSlow} {
		if rate := (scrubPace{0, day, sixTB}).rate(sixTB, 30*day, load); rate != 0 {
			t.Errorf("load %d: %v bytes a second", load, rate)
		}
	}
}

// Reports how many days a scrub pass over 6 TB takes under load, with the default settings.
func BenchmarkScrubPass(b *testing.B) {
	for b.Loop() {
		took, fastest := simulatedPass(scrubPace{limitHere, day, sixTB}, noisyDisk())
		b.ReportMetric(took.Hours()/24, "days")
		b.ReportMetric(fastest/1e6, "MB/s-at-most")
	}
}
