package load

import (
	"cmp"
	"math"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
)

// The measurement is plotted in slicesMax parts, or in fewer if they would be shorter than sliceMin.
const (
	slicesMax = 50
	sliceMin  = 100 * time.Millisecond
)

// Tally counts what becomes of the records. Its times are since the start of the warm-up. A record belongs to
// the rate by the time of its acknowledgement, and to the latency by the time at which it was due: so a cluster
// that stands still in the last second shows in both.
type Tally struct {
	plan    Plan
	clock   clock.Clock
	began   time.Time
	Refused chan struct{} // gets a signal when a record fails before any was acknowledged

	mu sync.Mutex
	progress
	end                  time.Duration
	closed               bool // answers no longer count
	unsent               int64
	failure, readFailure error // the first
	acks, reads          histogram
	slices               []slice
}

// progress counts records, those of the warm-up too.
type progress struct{ sent, Acked, Failed, received int64 }

// slice is a part of the measurement.
type slice struct {
	acked int64
	acks  histogram
}

func newTally(p Plan, c clock.Clock) *Tally {
	return &Tally{plan: p, clock: c, began: c.Now(), Refused: make(chan struct{}, 1), end: p.WarmUp + p.Duration,
		slices: make([]slice, min(max(p.Duration/sliceMin, 1), slicesMax))}
}

func (t *Tally) Now() time.Duration { return t.clock.Since(t.began) }

func (t *Tally) step() time.Duration { return t.plan.Duration / time.Duration(len(t.slices)) }

// sliceLocked is nil for a time outside the measurement.
func (t *Tally) sliceLocked(at time.Duration) *slice {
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

// admit counts a record as sent, unless it is due after the end.
func (t *Tally) admit(due time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if due >= t.end {
		return false
	}
	t.sent++
	return true
}

func (t *Tally) answer(due time.Duration, err error) {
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
		t.waitedLocked(due, now, 1)
	}
}

func (t *Tally) waitedLocked(due, until time.Duration, records int64) {
	if s := t.sliceLocked(due); s != nil {
		s.acks.add(until-due, records)
		t.acks.add(until-due, records)
	}
}

// giveUp counts the records that a producer with so many a second has not sent, from the one that was due first. They
// have waited longest of all, and percentiles without them would flatter the cluster. They may be billions, so they are
// entered in groups.
func (t *Tally) giveUp(due time.Duration, perSecond float64) {
	const groups = 1000
	now := t.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	due = max(due, t.plan.WarmUp)
	count := int64(math.Round((t.end - due).Seconds() * perSecond))
	for n, group := int64(0), count/groups+1; n < count; n += group {
		t.unsent += min(group, count-n)
		t.waitedLocked(due+time.Duration(float64(n)/perSecond*float64(time.Second)), now, min(group, count-n))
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

// Refusal is why records have failed while none was acknowledged, or nil.
func (t *Tally) Refusal() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.Acked > 0 || t.Failed == 0 {
		return nil
	}
	return t.failure
}

// finish ends the measurement now, unless it is over.
func (t *Tally) finish() {
	now := t.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.end = min(t.end, now)
}

// isSettled reports whether every record has its answer, and a consumer has those that were acknowledged.
func (t *Tally) isSettled() bool {
	p := t.Counts()
	return p.Acked+p.Failed == p.sent && (!t.plan.EndToEnd || p.received >= p.Acked)
}

// close keeps out the errors that the clients give to waiting records when they are closed.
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
			f.Timeline = append(f.Timeline, Point{Rounded(end.Seconds()), Rounded(float64(s.acked) / t.step().Seconds()), s.acks.at(0.99)})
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
