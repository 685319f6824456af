package benchload

import (
	"cmp"
	"math"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
)

// The timeline divides the measurement into slicesMax intervals, or fewer if the intervals would be shorter than
// sliceMin.
const (
	slicesMax = 50
	sliceMin  = 100 * time.Millisecond
)

// Tally collects the counts and latencies of a benchmark. Its times are relative to the start of the warm-up. A
// record counts towards throughput at the time of its acknowledgement, and towards latency at its scheduled send
// time, so a cluster that stalls in the last second shows in both.
type Tally struct {
	plan    Plan
	clock   clock.Clock
	began   time.Time
	Refused chan struct{} // Refused is signalled when a record fails before any record was acknowledged.

	mu sync.Mutex
	progress
	end                  time.Duration
	closed               bool // closed is true once responses are ignored.
	unsent               int64
	failure, readFailure error // failure and readFailure are the first produce error and the first fetch error.
	acks, reads          histogram
	slices               []interval
}

// progress holds the record counts of a run, including the warm-up.
type progress struct{ sent, Acked, Failed, received int64 }

// interval holds the acknowledgement count and latencies of one part of the timeline.
type interval struct {
	acked int64
	acks  histogram
}

func newTally(p Plan, c clock.Clock) *Tally {
	return &Tally{plan: p, clock: c, began: c.Now(), Refused: make(chan struct{}, 1), end: p.WarmUp + p.Duration,
		slices: make([]interval, min(max(p.Duration/sliceMin, 1), slicesMax))}
}

func (t *Tally) Now() time.Duration { return t.clock.Since(t.began) }

func (t *Tally) step() time.Duration { return t.plan.Duration / time.Duration(len(t.slices)) }

// sliceLocked returns the timeline interval that contains the time `at`, or nil if `at` is outside the measurement.
func (t *Tally) sliceLocked(at time.Duration) *interval {
	if at < t.plan.WarmUp || at >= t.end {
		return nil
	}
	return &t.slices[min(int((at-t.plan.WarmUp)/t.step()), len(t.slices)-1)]
}

func (t *Tally) isOver(at time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return at >= t.end
}

// admit counts a record as sent and returns true, unless the record is scheduled after the end of the measurement.
func (t *Tally) admit(due time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if due >= t.end {
		return false
	}
	t.sent++
	return true
}

func (t *Tally) noteResponse(due time.Duration, err error) {
	now := t.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.closed:
	case err != nil:
		if t.Acked+t.Failed == 0 {
			t.Refused <- struct{}{}
		}
		t.Failed++
		t.failure = cmp.Or(t.failure, err)
	default:
		t.Acked++
		if s := t.sliceLocked(now); s != nil {
			s.acked++
		}
		t.addLatencyLocked(due, now, 1)
	}
}

func (t *Tally) addLatencyLocked(due, until time.Duration, records int64) {
	if s := t.sliceLocked(due); s != nil {
		s.acks.add(until-due, records)
		t.acks.add(until-due, records)
	}
}

// countUnsent accounts for the records that a producer with the rate perSecond never sent, starting with the one
// scheduled at `due`. These records waited longest, so percentiles without them would look too good. There may be
// billions, so they are added in groups.
func (t *Tally) countUnsent(due time.Duration, perSecond float64) {
	const groups = 1000
	now := t.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	due = max(due, t.plan.WarmUp)
	count := int64(math.Round((t.end - due).Seconds() * perSecond))
	for n, group := int64(0), count/groups+1; n < count; n += group {
		t.unsent += min(group, count-n)
		t.addLatencyLocked(due+time.Duration(float64(n)/perSecond*float64(time.Second)), now, min(group, count-n))
	}
}

func (t *Tally) receive(due, now time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.received++
	if t.sliceLocked(due) != nil {
		t.reads.add(now-due, 1)
	}
}

func (t *Tally) readFailed(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.closed {
		t.readFailure = cmp.Or(t.readFailure, err)
	}
}

func (t *Tally) Counts() progress {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.progress
}

// Refusal returns the first produce error if records have failed and none was acknowledged, and nil otherwise.
func (t *Tally) Refusal() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.Acked > 0 || t.Failed == 0 {
		return nil
	}
	return t.failure
}

// finish ends the measurement now, unless it has already ended.
func (t *Tally) finish() {
	now := t.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.end = min(t.end, now)
}

// isSettled reports whether every sent record has a response and the consumer, if there is one, has received all
// acknowledged records.
func (t *Tally) isSettled() bool {
	p := t.Counts()
	return p.Acked+p.Failed == p.sent && (!t.plan.EndToEnd || p.received >= p.Acked)
}

// close makes the Tally ignore further responses, so that the errors that clients report for buffered records when
// they close are not counted.
func (t *Tally) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
}

func (t *Tally) Figures() Figures {
	t.mu.Lock()
	defer t.mu.Unlock()
	measured := max(0, t.end-t.plan.WarmUp)
	f := Figures{Seconds: Rounded(measured.Seconds()), Failed: t.sent - t.Acked, Unanswered: t.sent - t.Acked - t.Failed, Unsent: t.unsent,
		Latency: t.acks.percentiles(), Failure: textOf(t.failure), Timeline: []Point{}}
	for i := range t.slices {
		s, end := &t.slices[i], time.Duration(i+1)*t.step()
		f.Records += s.acked
		if end <= measured {
			f.Timeline = append(f.Timeline, Point{Rounded(end.Seconds()), Rounded(float64(s.acked) / t.step().Seconds()),
				s.acks.quantile(0.99)})
		}
	}
	if measured > 0 {
		rate := float64(f.Records) / measured.Seconds()
		f.Rate, f.Megabytes = Rounded(rate), Rounded(rate*float64(t.plan.Size)/1e6)
	}
	if t.plan.EndToEnd {
		f.EndToEnd, f.Unread, f.ReadFailure = t.reads.percentiles(), max(0, t.Acked-t.received), textOf(t.readFailure)
	}
	return f
}

func Rounded(v float64) float64 { return math.Round(v*1000) / 1000 }

func textOf(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
