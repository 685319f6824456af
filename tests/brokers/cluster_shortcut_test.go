package brokers_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

// cut is an interruption between brokers: from each of the first hosts to each of the
// second ones.
type cut struct {
	from, to []string
	// refused: connections are reset and new ones refused. Else nothing arrives.
	refused bool
	oneWay  bool
	lasts   time.Duration
}

func (c cut) String() string {
	how := "silent"
	if c.refused {
		how = "refused"
	}
	if c.oneWay {
		how += ", one way"
	}
	return fmt.Sprintf("%v from %v to %v, %s", c.lasts.Round(time.Millisecond), c.from, c.to, how)
}

// happen begins the cut, and ends it.
func (c cut) happen(f *flock) {
	set := func(on bool) {
		for _, a := range c.from {
			for _, b := range c.to {
				if a == b {
					continue
				}
				if !c.refused {
					f.world.Network.Cut(a, b, on)
					f.world.Network.Cut(b, a, on && !c.oneWay)
					continue
				}
				f.world.Network.Refuse(a, b, on)
				f.world.Network.Refuse(b, a, on && !c.oneWay)
				if on {
					f.world.Network.Reset(a, b)
					f.world.Network.Reset(b, a)
				}
			}
		}
	}
	set(true)
	<-time.After(c.lasts)
	set(false)
}

// someCut draws one: of one broker, of one pair or of all.
func (f *flock) someCut(r *rand.Rand) cut {
	var all []string
	for _, i := range r.Perm(len(f.boxes)) {
		all = append(all, f.boxes[i].host)
	}
	c := cut{from: all[:1], to: all[1:], refused: r.IntN(2) == 0, oneWay: r.IntN(3) == 0, lasts: 5 * time.Millisecond}
	switch r.IntN(4) {
	case 0:
		c.to = all[1:2]
	case 1:
		c.from, c.to = all, all
	case 2:
		c.from, c.to = c.to, c.from
	}
	for limit := 3 * time.Second; c.lasts < limit; c.lasts *= 2 { // short ones as often as long ones
		if r.IntN(9) == 0 {
			break
		}
	}
	c.lasts = min(c.lasts+time.Duration(r.Int64N(int64(c.lasts))), 3*time.Second)
	return c
}

// unsettled says what is wrong in a cluster whose network is whole: empty: nothing.
func (f *flock) unsettled(fenced bool) string {
	leader := kafka.NoBroker
	for _, b := range f.boxes {
		s := b.status()
		switch {
		case s.Quorum.Leader == kafka.NoBroker:
			return fmt.Sprintf("broker %d knows no leader of the quorum", b.id)
		case leader != kafka.NoBroker && leader != s.Quorum.Leader:
			return fmt.Sprintf("broker %d takes %d for the leader, another one %d", b.id, s.Quorum.Leader, leader)
		case fenced && s.Fenced:
			return fmt.Sprintf("broker %d is fenced", b.id)
		}
		leader = s.Quorum.Leader
	}
	return ""
}

// TestCluster_ShortCuts: connections between brokers are interrupted for a moment or for
// some seconds, refused or in silence, both ways or one way. A second after the network is
// whole every broker knows the leader; three seconds after it nobody is fenced any more.
func TestCluster_ShortCuts(t *testing.T) {
	for seed := range sizetest.Pick[uint64](1, 2) {
		bubble(t, func(t *testing.T) {
			f := newFlock(t, 300+seed, 3)
			f.doors = true
			f.startAll()
			defer f.stopAll()
			<-time.After(5 * time.Second)
			r := rand.New(rand.NewPCG(seed, 5))
			slowest := time.Duration(0)
			for n := range sizetest.Pick(4, 20) {
				c := f.someCut(r)
				if n == 0 {
					c = cut{from: f.others(nil), to: f.others(nil), refused: true, lasts: 20 * time.Millisecond}
				}
				c.happen(f)
				whole := time.Now()
				knew := whole
				for time.Since(whole) < 3*time.Second {
					<-time.After(20 * time.Millisecond)
					if f.unsettled(false) != "" {
						knew = time.Now()
					}
				}
				took := knew.Sub(whole)
				slowest = max(slowest, took)
				if took > time.Second {
					t.Errorf("seed %d, cut %d, %s: a leader was known to all only after %v", seed, n, c, took)
				}
				for time.Since(whole) < 5*time.Second {
					<-time.After(100 * time.Millisecond)
					if why := f.unsettled(true); why != "" {
						t.Errorf("seed %d, cut %d, %s: %v after it %s", seed, n, c, time.Since(whole).Round(time.Millisecond), why)
						break
					}
				}
			}
			t.Logf("seed %d: everybody knew the leader after %v at most", seed, slowest)
		})
	}
}
