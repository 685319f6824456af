package isr

// Goal: prove who stays in the ISR when followers lag. Members that go on writing never
// leave together so that writes are refused; the one furthest ahead stays; nobody stays
// who has stopped writing, or whom min ISR does not need. And prove that the check can
// fail: each mutant is refuted.
//
// Method: a leader under steady load with two followers, second by second. Each follower
// is frozen, slow or fast, and changes twice. Every combination of speeds, min ISR and
// the controller's delay is played to its end. The last speed holds three times as long as
// LagMax: that is for ever, as far as the rules can tell.

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
)

const (
	lagPhases  = 3
	lagPhase   = 24 // seconds, 3 LagMax
	lagLoad    = 10 // records a second
	lagSlack   = 4  // seconds until ticks have judged and the controller has decided, twice
	lagMembers = 3
)

// speed is how many records a follower writes in a second.
type speed int

const (
	frozen speed = 0
	slow   speed = 3
	fast   speed = 1 << 20
)

var speeds = []speed{frozen, slow, fast}

// lagWorld is one leader and what is true of its followers.
type lagWorld struct {
	l      Leader
	now    time.Time
	end    kafka.Offset
	ends   [lagMembers]kafka.Offset
	wrote  [lagMembers]int // seconds since it last wrote, or had nothing to write
	behind [lagMembers]int // seconds since the leader had no more than it has now
	past   []kafka.Offset  // the leader's end after each second
	idle   int             // seconds for which somebody has lagged whom min ISR does not need
	epoch  kafka.PartitionEpoch
	isr    []kafka.BrokerID
}

func newLagWorld(minISR int) *lagWorld {
	w := &lagWorld{now: now, epoch: 1, isr: ids(0, 1, 2)}
	w.l = NewLeader(Term{Replicas: ids(0, 1, 2), ISR: w.isr, Candidates: candidates(7, 0, 1, 2), PartitionEpoch: w.epoch, MinISR: minISR, LagMax: lagMax, Now: now})
	return w
}

// second plays one second. bend is what a mutant does after the leader has judged.
func (w *lagWorld) second(speeds [lagMembers]speed, delay bool, bend func(*Leader, time.Time)) error {
	w.now = w.now.Add(time.Second)
	if w.l.CanAppend() {
		w.end += lagLoad
	}
	w.past = append(w.past, w.end)
	w.l.Flushed(w.end, w.now)
	for id := 1; id < lagMembers; id++ {
		to := min(w.end, w.ends[id]+kafka.Offset(speeds[id]))
		w.wrote[id]++
		if to > w.ends[id] || to == w.end {
			w.wrote[id] = 0
		}
		w.ends[id] = to
		had, _ := slices.BinarySearch(w.past, to+1)
		w.behind[id] = len(w.past) - had
		if speeds[id] != frozen {
			w.l.Fetched(Fetch{Replica: kafka.BrokerID(id), Epoch: 7, From: to}, w.now)
			w.l.Reported(Report{Replica: kafka.BrokerID(id), Epoch: 7, Durable: to}, w.now)
		}
	}
	before, asked := w.l.Outstanding()
	w.l.Tick(w.now)
	if bend != nil && !asked {
		bend(&w.l, w.now)
	}
	p, made := w.l.Outstanding()
	if !made {
		return w.settled()
	}
	if err := w.fair(p); err != nil {
		return err
	}
	if asked && before.Number == p.Number || !delay {
		w.isr = w.isr[:0:0]
		for _, c := range p.ISR {
			w.isr = append(w.isr, c.ID)
		}
		w.epoch++
		w.l.Changed(Change{PartitionEpoch: w.epoch, Replicas: ids(0, 1, 2), ISR: w.isr, Candidates: candidates(7, 0, 1, 2), MinISR: w.l.MinISR()}, w.now)
	}
	return w.settled()
}

// fair looks at what a proposal asks for.
func (w *lagWorld) fair(p Proposal) error {
	stays := func(id kafka.BrokerID) bool {
		return slices.ContainsFunc(p.ISR, func(c Candidate) bool { return c.ID == id })
	}
	both := 0
	for _, id := range w.isr {
		if stays(id) {
			both++
		}
	}
	for _, id := range w.isr {
		if stays(id) {
			continue
		}
		if both < w.l.MinISR() && w.wrote[id] < int(lagMax/time.Second) {
			return fmt.Errorf("%d writes and has to leave, and %d remain where min ISR is %d", id, both, w.l.MinISR())
		}
		for _, other := range w.isr {
			if other != 0 && stays(other) && w.behind[other] > int(lagMax/time.Second) && w.ends[other] < w.ends[id] && w.wrote[id] == 0 {
				return fmt.Errorf("%d stays at %d, and %d leaves at %d", other, w.ends[other], id, w.ends[id])
			}
		}
	}
	return nil
}

// settled looks at who is in the ISR.
func (w *lagWorld) settled() error {
	const max = int(lagMax / time.Second)
	lags := func(id kafka.BrokerID) bool { return w.behind[id] > max }
	if w.idle++; len(w.isr) <= w.l.MinISR() || !slices.ContainsFunc(w.isr, lags) {
		w.idle = 0
	}
	if w.idle > lagSlack {
		return fmt.Errorf("somebody in %v has lagged for %d s, and min ISR %d does not need it", w.isr, max+w.idle, w.l.MinISR())
	}
	for _, id := range w.isr {
		if w.wrote[id] > max+lagSlack {
			return fmt.Errorf("%d has written nothing for %d s, and writes wait for it", id, w.wrote[id])
		}
	}
	return nil
}

// playLag plays every combination.
func playLag(bend func(*Leader, time.Time)) (played int, refused bool, err error) {
	combinations := 1
	for range 2 * lagPhases {
		combinations *= len(speeds)
	}
	for minISR := 1; minISR <= lagMembers; minISR++ {
		for _, delay := range []bool{false, true} {
			for n := range combinations {
				w, way := newLagWorld(minISR), ""
				for phase, rest := 0, n; phase < lagPhases; phase, rest = phase+1, rest/len(speeds)/len(speeds) {
					now := [lagMembers]speed{0, speeds[rest%len(speeds)], speeds[rest/len(speeds)%len(speeds)]}
					way += fmt.Sprintf(" %v", now[1:])
					for s := range lagPhase {
						if err := w.second(now, delay, bend); err != nil {
							return played, refused, fmt.Errorf("min ISR %d, speeds%s, second %d: %w", minISR, way, s, err)
						}
						refused = refused || !w.l.CanAppend()
					}
				}
				played++
			}
		}
	}
	return played, refused, nil
}

func TestLagModel(t *testing.T) {
	played, refused, err := playLag(nil)
	if err != nil {
		t.Fatal(err)
	}
	if !refused {
		t.Error("no write is ever refused: both followers frozen is not in the model")
	}
	t.Logf("%d courses of %d s", played, lagPhases*lagPhase)
}

// reconsider makes the leader's proposal anew: keeps says which members that lag stay.
func reconsider(l *Leader, now time.Time, keeps func(r *replica) bool) {
	if l.pending && l.number == 0 {
		return
	}
	l.pending = false
	for i := range l.replicas {
		r := &l.replicas[i]
		if r.committed && r.id != l.self && l.trailOf(r).behind(l.end, now, l.lagMax) {
			r.proposed = keeps(r)
		}
		l.pending = l.pending || r.proposed != r.committed
	}
}

var lagMutants = map[string]func(*Leader, time.Time){
	"all who lag leave together": func(l *Leader, now time.Time) {
		reconsider(l, now, func(*replica) bool { return false })
	},
	"who lags stays while min ISR needs it, also when it is frozen": func(l *Leader, now time.Time) {
		if l.Size() < l.minISR {
			reconsider(l, now, func(*replica) bool { return true })
		}
	},
	"who writes never leaves": func(l *Leader, now time.Time) {
		reconsider(l, now, func(r *replica) bool { return l.trailOf(r).writes(now, l.lagMax) })
	},
	"the one furthest behind stays": func(l *Leader, now time.Time) {
		one, two := l.replica(1), l.replica(2)
		lag := func(r *replica) bool { return r.committed && l.trailOf(r).behind(l.end, now, l.lagMax) }
		if lag(one) && lag(two) && one.proposed != two.proposed {
			one.proposed, two.proposed = two.proposed, one.proposed
		}
	},
}

func TestLagModel_MutantsAreRefuted(t *testing.T) {
	for name, bend := range lagMutants {
		t.Run(name, func(t *testing.T) {
			played, _, err := playLag(bend)
			if err == nil {
				t.Fatalf("survived %d courses", played)
			}
			t.Logf("refuted after %d courses: %v", played, err)
		})
	}
}
