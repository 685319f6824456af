package benchload

import (
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/clock"
)

// simulate runs one producer against a fake cluster that responds after 2 ms, but pauses between `from` and `to`.
func simulate(t *testing.T, p Plan, from, to time.Duration) (f Figures) {
	synctest.Test(t, func(t *testing.T) {
		p.Producers, p.Size, p.Wait = 1, 100, time.Second
		l := &load{Plan: p, clock: clock.Real{}, Tally: newTally(p, clock.Real{})}
		var ctx context.Context
		ctx, l.stopSending = context.WithCancel(t.Context())
		producer := newProducer(l, func(r *kgo.Record, answered func(*kgo.Record, error)) {
			now := l.Tally.Now()
			at := now + 2*time.Millisecond
			if now >= from && now < to {
				at = to
			}
			time.AfterFunc(at-now, func() { answered(r, nil) })
		})
		l.senders.Go(func() { producer.write(ctx, 0) })
		time.Sleep(p.WarmUp + p.Duration)
		l.Stop(t.Context())
		f = l.Tally.Figures()
	})
	return f
}

func near(got, want float64) bool { return math.Abs(got-want) <= want/50 }

func TestTheWarmUpIsNotMeasured(t *testing.T) {
	f := simulate(t, Plan{WarmUp: time.Second, Duration: time.Second, Pending: 2}, 0, 500*time.Millisecond)
	if f.Rate != 1000 || f.Megabytes != 0.1 || f.Latency.Max != 2 || len(f.Timeline) != 10 || f.Timeline[9] != (Point{1, 1000, 2}) {
		t.Errorf("%+v, %+v", f, f.Latency)
	}
}

// Only one record is in flight during the pause, but a fifth of all records were due in it. The latencies must
// include all of them.
func TestAPauseDelaysEveryRecordThatWasDue(t *testing.T) {
	f := simulate(t, Plan{Duration: 10 * time.Second, Rate: 50, Pending: 1}, 4*time.Second, 6*time.Second)
	if f.Records != 500 || f.Latency.P50 > 2.1 || !near(f.Latency.P90, 1100) || f.Latency.Max != 2000 || f.Unsent != 0 || f.Outcome() != Complete {
		t.Errorf("%+v, %+v", f, f.Latency)
	}
	if p := f.Timeline[25]; p.Rate != 0 || !near(p.P99, 1100) {
		t.Errorf("in the middle of the pause: %+v", p)
	}
}

// The second half of the records is never sent. Their latency must still count: by the end of the grace period they
// have waited between 1 s and 6 s.
func TestAPauseAtTheEndCountsToo(t *testing.T) {
	f := simulate(t, Plan{Duration: 10 * time.Second, Rate: 50, Pending: 1}, 5*time.Second, time.Hour)
	if f.Records != 250 || f.Unsent != 249 || f.Failed != 1 || f.Unanswered != 1 || !near(f.Latency.P90, 5000) || f.Outcome() != Failed {
		t.Errorf("%+v, %+v", f, f.Latency)
	}
}

func TestRecordsThatWereNotReadLeaveTheResultIncomplete(t *testing.T) {
	if f := simulate(t, Plan{Duration: time.Second, Rate: 10, EndToEnd: true}, 0, 0); f.Unread != 10 || f.Outcome() != Incomplete {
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
