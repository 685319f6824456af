package bench

import (
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/clock"
)

// simulate runs one producer against a cluster that answers after 2 ms, but not between from and to.
func simulate(t *testing.T, p plan, from, to time.Duration) (f figures) {
	synctest.Test(t, func(t *testing.T) {
		p.producers, p.size, p.wait = 1, 100, time.Second
		l := &load{plan: p, clock: clock.Real{}, tally: newTally(p, clock.Real{})}
		var ctx context.Context
		ctx, l.stopSending = context.WithCancel(t.Context())
		producer := newProducer(l, func(r *kgo.Record, answered func(*kgo.Record, error)) {
			now := l.tally.now()
			at := now + 2*time.Millisecond
			if now >= from && now < to {
				at = to
			}
			time.AfterFunc(at-now, func() { answered(r, nil) })
		})
		l.senders.Go(func() { producer.write(ctx, 0) })
		time.Sleep(p.warmUp + p.duration)
		l.stop(t.Context())
		f = l.tally.figures()
	})
	return f
}

func near(got, want float64) bool { return math.Abs(got-want) <= want/50 }

func TestTheWarmUpIsNotMeasured(t *testing.T) {
	f := simulate(t, plan{warmUp: time.Second, duration: time.Second, pending: 2}, 0, 500*time.Millisecond)
	if f.Rate != 1000 || f.Megabytes != 0.1 || f.Latency.Max != 2 || len(f.Timeline) != 10 || f.Timeline[9] != (point{1, 1000, 2}) {
		t.Errorf("%+v, %+v", f, f.Latency)
	}
}

// Only one record is under way during the pause, but a fifth of all were due in it.
func TestAPauseDelaysEveryRecordThatWasDue(t *testing.T) {
	f := simulate(t, plan{duration: 10 * time.Second, rate: 50, pending: 1}, 4*time.Second, 6*time.Second)
	if f.Records != 500 || f.Latency.P50 > 2.1 || !near(f.Latency.P90, 1100) || f.Latency.Max != 2000 || f.Unsent != 0 || f.status() != 0 {
		t.Errorf("%+v, %+v", f, f.Latency)
	}
	if p := f.Timeline[25]; p.Rate != 0 || !near(p.P99, 1100) {
		t.Errorf("in the middle of the pause: %+v", p)
	}
}

// The second half of the records is never sent. At the end of the grace they have waited between 6 s and 1 s.
func TestAPauseAtTheEndCountsToo(t *testing.T) {
	f := simulate(t, plan{duration: 10 * time.Second, rate: 50, pending: 1}, 5*time.Second, time.Hour)
	if f.Records != 250 || f.Unsent != 249 || f.Failed != 1 || f.Unanswered != 1 || !near(f.Latency.P90, 5000) || f.status() != 10 {
		t.Errorf("%+v, %+v", f, f.Latency)
	}
}

func TestRecordsThatWereNotReadLeaveTheResultIncomplete(t *testing.T) {
	if f := simulate(t, plan{duration: time.Second, rate: 10, endToEnd: true}, 0, 0); f.Unread != 10 || f.status() != 11 {
		t.Errorf("%+v", f)
	}
}

func TestAPercentileIsLessThanOnePercentTooHigh(t *testing.T) {
	for micros := int64(0); micros < 1e13; micros += micros/300 + 1 {
		if high := highestIn(bucketOf(micros)); high < micros || high > micros+micros/100 || bucketOf(high+1) != bucketOf(micros)+1 {
			t.Fatalf("%d counts as %d", micros, high)
		}
	}
}

func TestPlot(t *testing.T) {
	const want = `
x
     32.0 │█
          │█
          │█  ▄
          │█ ▁█
        0 └──── 4 s
`
	if got := plot("x", []point{{1, 32, 0}, {2, 0, 0}, {3, 0.1, 0}, {4, 12, 0}}, func(p point) float64 { return p.Rate }); got != want {
		t.Error(got)
	}
}
