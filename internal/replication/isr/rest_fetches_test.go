package isr

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
)

// Goal: prove that a leader makes the same decisions whether or not it sees the fetches of caught-up followers. An
// incremental fetch omits an idle partition, so the leader does not see such fetches.
//
// Method: two leaders receive the same random events. The first sees every fetch of each follower. The second sees
// only fetches with a new offset, and fetches that arrive while the partition is on the active list of the
// follower's fetch session.

// restWorld feeds the same random events to two leaders.
type restWorld struct {
	r       *rand.Rand
	now     time.Time
	end     kafka.Offset
	from    [lagMembers]kafka.Offset // each follower's last fetch offset
	fetched [lagMembers]bool
	change  Change
	leaders [2]Leader // leaders[0] sees every fetch
	listed  [lagMembers]bool
	trace   []string
}

func newRestWorld(seed uint64) *restWorld {
	w := &restWorld{r: rand.New(rand.NewPCG(seed, 1)), now: now}
	w.change = Change{PartitionEpoch: 1, Replicas: ids(0, 1, 2), ISR: ids(0, 1, 2), Candidates: candidates(7, 0, 1, 2),
		MinISR: 1 + w.r.IntN(2), PageCache: w.r.IntN(2) == 0}
	for i := range w.leaders {
		c := w.change
		w.leaders[i] = NewLeader(Term{Replicas: c.Replicas, ISR: c.ISR, Candidates: c.Candidates, PartitionEpoch: c.PartitionEpoch,
			MinISR: c.MinISR, PageCache: c.PageCache, LagMax: lagMax, Now: now})
	}
	return w
}

func (w *restWorld) do(tells bool, event func(*Leader) Effects, format string, args ...any) {
	w.trace = append(w.trace, w.now.Sub(now).String()+" "+fmt.Sprintf(format, args...))
	event(&w.leaders[0])
	if e := event(&w.leaders[1]); tells || e.Moved {
		w.listed = [lagMembers]bool{true, true, true}
	}
}

// step applies one random event, and then lets each follower fetch.
func (w *restWorld) step() {
	w.now = w.now.Add([]time.Duration{0, 100 * time.Millisecond, lagMax / 16, lagMax / 4, 2 * lagMax}[w.r.IntN(5)])
	id, at := 1+w.r.IntN(2), w.end
	if w.r.IntN(2) == 0 {
		at = kafka.Offset(w.r.IntN(int(w.end) + 1))
	}
	switch w.r.IntN(9) {
	case 0, 1:
		w.end++
		w.do(true, func(l *Leader) Effects { return l.Flushed(w.end, w.now) }, "written")
	case 2, 3:
		w.from[id], w.fetched[id], w.listed[id] = max(at, w.from[id]), true, true
		w.trace = append(w.trace, fmt.Sprintf("%s %d has %d", w.now.Sub(now), id, w.from[id]))
	case 4, 5:
		report := Report{Replica: kafka.BrokerID(id), Epoch: 7, Durable: min(at, w.from[id])}
		w.do(false, func(l *Leader) Effects { return l.Reported(report, w.now) }, "%+v", report)
	case 6:
		w.do(false, func(l *Leader) Effects { return l.Tick(w.now) }, "tick")
	default:
		w.control()
	}
	for id := range lagMembers {
		w.fetch(id)
	}
}

// control either rejects the outstanding ISR proposal or delivers a metadata change.
func (w *restWorld) control() {
	p, asked := w.leaders[0].Outstanding()
	if asked && w.r.IntN(2) == 0 {
		refusal := Answer{LeaderEpoch: p.LeaderEpoch, Number: p.Number, Refused: true}
		w.do(true, func(l *Leader) Effects { return l.Answered(refusal, w.now) }, "refused")
		return
	}
	if asked {
		w.change.ISR = nil
		for _, c := range p.ISR {
			w.change.ISR = append(w.change.ISR, c.ID)
		}
	}
	w.change.PartitionEpoch++
	w.change.PageCache = w.change.PageCache != (w.r.IntN(4) == 0)
	c := w.change
	c.ISR = slices.Clone(c.ISR)
	w.do(true, func(l *Leader) Effects { return l.Changed(c, w.now) }, "%+v", c)
}

func (w *restWorld) fetch(id int) {
	if !w.fetched[id] {
		return
	}
	f := Fetch{Replica: kafka.BrokerID(id), Epoch: 7, From: w.from[id]}
	w.leaders[0].Fetched(f, w.now)
	if !w.listed[id] {
		return
	}
	l := &w.leaders[1]
	if e := l.Fetched(f, w.now); e.Moved {
		w.listed = [lagMembers]bool{true, true, true}
	}
	w.listed[id] = l.IsBackingOff(w.now) || l.HighWatermark() < w.end || w.from[id] < w.end
}

// views returns the externally visible state of both leaders.
func (w *restWorld) views() (out [2]string) {
	for i := range w.leaders {
		l := &w.leaders[i]
		p, asks := l.Outstanding()
		out[i] = fmt.Sprintf("high watermark %d, in sync %d, takes writes %v, asks %v for %v",
			l.HighWatermark(), l.Size(), l.CanAppend(), asks, p.ISR)
	}
	return out
}

func TestLeader_DecidesWithoutIdleFollowers(t *testing.T) {
	for seed := range uint64(3000) {
		w := newRestWorld(seed)
		for range 60 {
			w.step()
			if v := w.views(); v[0] != v[1] {
				t.Fatalf("seed %d: with every fetch: %s; without: %s\n%s", seed, v[0], v[1], strings.Join(w.trace, "\n"))
			}
		}
	}
}
