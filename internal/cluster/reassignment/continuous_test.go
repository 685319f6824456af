package reassignment_test

import (
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

const day = 24 * time.Hour

// continuous drives continuous balancing on a simulated cluster, as package reassignmentsvc does.
type continuous struct {
	*cluster
	state   reassignment.Continuous
	elapsed time.Duration
	shape   func() // shape sets the traffic for the present time.
	last    reassignment.Decision
	moves   []reassignment.Decision
}

func (c *cluster) switchOn(bytesPerDay int64) *continuous {
	x := &continuous{cluster: c, shape: func() {}}
	c.continuous = reassignment.ContinuousInput{Enabled: true, BytesPerDay: bytesPerDay}
	c.onStart = func(m reassignment.Move) {
		if m.Cause == meta.ReassignContinuous && m.To != nil {
			x.state.Started([]kafka.TopicIDPartition{m.ID()}, x.now())
			c.continuous.BytesLeft, c.continuous.Pending = c.continuous.BytesLeft-m.Bytes, x.state.Pending()
		}
	}
	return x
}

func (x *continuous) now() time.Time { return time.Unix(1e9, 0).Add(x.elapsed) }

// run lets the time pass, and returns the number of moves that were chosen meanwhile.
func (x *continuous) run(d time.Duration) (moves int) {
	in := x.input()
	for end := x.elapsed + d; x.elapsed < end; x.elapsed += 5 * time.Minute {
		if x.elapsed%day == 0 {
			x.continuous.BytesLeft = x.continuous.BytesPerDay
		}
		x.shape()
		if in.Continuous = x.continuous; x.state.IsDue(in, x.now()) {
			x.last = x.state.Check(in, x.now())
		}
		if x.continuous.Pending = x.state.Pending(); x.last.Action == reassignment.ActionMove {
			x.moves, moves = append(x.moves, x.last), moves+x.last.Moves
			x.settle()
			in = x.input()
		}
	}
	return moves
}

func (x *continuous) wantStill(d time.Duration, action reassignment.Action, words string) {
	if moves := x.run(d); moves > 0 || x.last.Action != action || !strings.Contains(x.last.Reason, words) {
		failf("after %s: %d moves, %+v and then %+v, want %s because of %q", x.elapsed, moves, x.moves, x.last, action, words)
	}
}

func (x *continuous) wantMoves(d time.Duration, words string) {
	if before := len(x.moves); x.run(d) == 0 || !strings.Contains(x.moves[before].Reason, words) {
		failf("after %s: %+v and then %+v, want moves because of %q", x.elapsed, x.moves[before:], x.last, words)
	}
}

// threeBusy creates an even load on brokers 1 to 3.
func (c *cluster) threeBusy() *meta.Topic {
	return c.load(slices.Concat(alike(10, 10*mib, mib, 1, 2, 3), alike(10, 10*mib, mib, 2, 3, 1), alike(10, 10*mib, mib, 3, 1, 2))...)
}

// Each topic has its peak at another hour, and one partition has a burst every day.
func TestContinuous_AWeekWithADailyWaveMovesNothingAfterTheFirstDay(t *testing.T) {
	for seed := range sizetest.Pick[uint64](2, 40) {
		c := newCluster(seed)
		if found := catch(func() {
			specs := c.evenLayout()
			c.disturb(specs)
			for part := range slices.Chunk(specs, 24) {
				c.load(part...)
			}
			x, base, all, worst := c.switchOn(ample), maps.Clone(c.traffic), c.partitions(), 0.0
			x.shape = func() {
				for n, p := range all {
					factor := 1 + 0.8*math.Sin(2*math.Pi*(x.elapsed.Hours()/24+float64(p.TopicID[1])/256))
					if n == int(x.elapsed/day) && x.elapsed%day > 9*time.Hour && x.elapsed%day < 9*time.Hour+20*time.Minute {
						factor = 30
					}
					rate := base[idOf(p)]
					c.traffic[idOf(p)] = reassignment.Rate{In: int64(factor * float64(rate.In)), Out: int64(factor * float64(rate.Out))}
				}
			}
			first := x.run(day)
			for range 6 * 24 {
				if x.run(time.Hour) > 0 {
					failf("it moves after %s: %+v", x.elapsed, x.moves)
				}
				_, led, _ := c.measure()
				worst = max(worst, peak(led))
			}
			c.traffic = base
			writes, led, _ := c.measure()
			t.Logf("seed %d: %d moves; mean peaks %.2f and %.2f, highest %.2f", seed, first, peak(writes), peak(led), worst)
			if first == 0 || peak(writes) > 1.25 || peak(led) > 1.25 {
				failf("the first day made %d moves, and left the writes %.0f and the leaders %.0f", first, writes, led)
			}
		}); found != "" {
			t.Errorf("seed %d: %s", seed, found)
		}
	}
}

func TestContinuous_ActsOnlyOnAnImbalanceThatLasts(t *testing.T) {
	scenario(t, "aa", func(c *cluster) {
		first := c.load(alike(10, mib, mib, 1)...)
		c.load(alike(10, mib, mib, 2)...)
		x, busy := c.switchOn(ample), 12*time.Hour
		x.shape = func() {
			for _, p := range first.Partitions {
				c.traffic[idOf(p)] = reassignment.Rate{In: map[bool]int64{true: 4 * mib, false: mib}[x.elapsed%day < busy]}
			}
		}
		x.wantStill(3*day, reassignment.ActionNone, "no imbalance is large")
		busy = day
		x.wantStill(17*time.Hour, reassignment.ActionObserve, "broker 1")
		x.wantMoves(2*time.Hour, "the writes of broker 1 are more than 25 % above its share")
		c.checkLoad()
	})
}

func TestContinuous_GivesNewBrokersTheirShare(t *testing.T) {
	for _, idle := range []bool{false, true} {
		scenario(t, "aaa", func(c *cluster) {
			if c.threeBusy(); idle {
				clear(c.traffic)
			}
			x := c.switchOn(ample)
			x.wantStill(time.Hour, reassignment.ActionNone, "")
			c.add(1000*mib, "a", "a")
			x.wantStill(20*time.Minute, reassignment.ActionObserve, "")
			x.wantMoves(20*time.Minute, "broker 4 has less than half")
			if c.checkLoad(); c.image.LoadOf(4).Replicas < 16 || c.image.LoadOf(5).Replicas < 16 {
				failf("the new brokers have %+v and %+v", c.image.LoadOf(4), c.image.LoadOf(5))
			}
			x.wantStill(day, reassignment.ActionNone, "")
		})
	}
}

func TestContinuous_KeepsTheBudgetAndGoesOnTheNextDay(t *testing.T) {
	scenario(t, "aaaaa", func(c *cluster) {
		c.threeBusy()
		x := c.switchOn(125 * mib)
		for n := range int64(2) {
			if x.run(day); c.copied > (n+1)*125*mib || c.copied < (n+1)*100*mib || !strings.Contains(x.last.Reason, "budget") {
				failf("by day %d, %d MiB were copied: %+v", n, c.copied/mib, x.last)
			}
		}
		x.run(2 * day)
		c.checkLoad()
	})
}

func TestContinuous_ChangesNoLeadersWhileItWaitsForBudget(t *testing.T) {
	scenario(t, "aaaaa", func(c *cluster) {
		c.threeBusy()
		c.load(slices.Concat(alike(8, 0, 0, 1, 2, 3), alike(8, 0, 0, 2, 3, 1))...)
		x, busy := c.switchOn(25*mib), c.partitions()
		x.wantMoves(time.Hour, "broker 4")
		x.shape = func() {
			for n, p := range busy {
				if c.traffic[idOf(p)].In > 0 {
					c.traffic[idOf(p)] = reassignment.Rate{In: mib, Out: int64((n+int(x.elapsed/time.Hour))%3) * 2 * mib}
				}
			}
		}
		x.wantStill(12*time.Hour, reassignment.ActionWait, "an earlier decision are not finished, but too little of the daily budget")
	})
}

func TestContinuous_RelievesADiskWithoutTrafficFigures(t *testing.T) {
	scenario(t, "aaaa", func(c *cluster) {
		c.threeBusy()
		c.traffic = nil
		x := c.switchOn(ample)
		x.wantStill(day, reassignment.ActionWait, "figures are missing")
		c.disks[2].foreign = 560 * mib
		x.wantMoves(10*time.Minute, "the disk of broker 2 is more than 85 % full")
		if fill := c.fill(2, 0); fill > 80 || fill < 78 {
			failf("the disk is at %.1f %%", fill)
		}
	})
}

func TestContinuous_Waits(t *testing.T) {
	for words, disturb := range map[string]func(*cluster){
		"broker 2 is down":    func(c *cluster) { c.stop(0, 2) },
		"does not answer":     func(c *cluster) { c.disks[4].silent = true },
		"broker 2 is demoted": func(c *cluster) { c.do(controller.DemoteBroker{Broker: 2}) },
		"being drained":       func(c *cluster) { c.mark(meta.Draining, 2) },
		"operator started":    func(c *cluster) { c.do(controller.SetBalancing{On: true}) },
		"being upgraded": func(c *cluster) {
			newer := *c.image.Broker(2)
			newer.Features++
			c.mutant.input = seeing(func(r meta.Record) meta.Record {
				if b, is := r.(*meta.Broker); is && b.ID == 2 {
					return &newer
				}
				return r
			})
		},
	} {
		scenario(t, "aaaa", func(c *cluster) {
			c.threeBusy()
			disturb(c)
			c.switchOn(ample).wantStill(2*time.Hour, reassignment.ActionWait, words)
		})
	}
}

func TestContinuous_ANewControllerObservesFirst(t *testing.T) {
	scenario(t, "aaaa", func(c *cluster) {
		c.threeBusy()
		c.disks[2].foreign = 560 * mib
		x := c.switchOn(ample)
		x.wantStill(25*time.Minute, reassignment.ActionObserve, "30m")
		x.state = reassignment.Continuous{}
		x.wantStill(25*time.Minute, reassignment.ActionObserve, "30m")
		x.wantMoves(10*time.Minute, "broker 2")
	})
}

func TestContinuous_LeavesExcludedTopicsAlone(t *testing.T) {
	scenario(t, "aaaa", func(c *cluster) {
		kept := c.load(alike(6, mib, mib, 1, 2, 3)...)
		c.set(kept, config.BalanceExcludeKey, "true")
		c.threeBusy()
		c.switchOn(ample).wantMoves(time.Hour, "broker 4")
		for _, p := range c.image.TopicByID(kept.ID).Partitions {
			if !slices.Equal(p.Replicas, ids{1, 2, 3}) {
				failf("%s has moved", p)
			}
		}
	})
}

func TestContinuous_MovesNothingBack(t *testing.T) {
	scenario(t, "aa", func(c *cluster) {
		c.load(alike(4, 100*mib, 0, 1)...)
		c.traffic, c.disks[1].foreign = nil, 500*mib
		x := c.switchOn(ample)
		x.wantMoves(time.Hour, "broker 1")
		c.disks[1].foreign, c.disks[2].foreign = 0, 800*mib
		x.wantStill(6*day, reassignment.ActionNone, "no allowed move helps")
		x.wantMoves(2*day, "broker 2")
	})
}

func TestContinuous_RestoresLeaderRacks(t *testing.T) {
	scenario(t, "abc", func(c *cluster) {
		c.set(c.load(alike(1, mib, 0, 1, 2)...), config.LeaderRacksKey, "c")
		c.switchOn(ample).wantMoves(time.Hour, "leader.racks")
		if p := c.partitions()[0]; p.Leader != 3 || p.Replicas[0] != 3 {
			failf("%s", p)
		}
	})
}

func TestContinuous_SwitchingItOffCancelsItsMoves(t *testing.T) {
	scenario(t, "aaaa", func(c *cluster) {
		c.threeBusy()
		x := c.switchOn(ample)
		x.run(30 * time.Minute)
		x.state.Check(c.input(), x.now())
		c.continuous.Pending = x.state.Pending()
		c.planOnce()
		c.continuous.Enabled = false
		if c.settle(); c.seen["cancel"] == 0 || c.image.LoadOf(4).Replicas > 0 {
			failf("broker 4 has %+v after %v", c.image.LoadOf(4), c.seen)
		}
	})
}
