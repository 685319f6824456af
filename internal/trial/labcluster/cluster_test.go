package labcluster

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

// driven is a lab cluster in a synctest bubble, whose producer writes continuously.
type driven struct {
	*Cluster
	t       *testing.T
	now     Snapshot
	writing bool
}

func drive(t *testing.T, test func(*driven)) {
	synctest.Test(t, func(t *testing.T) {
		d := &driven{Cluster: New(t.Context(), Options{Clock: clock.Real{}, Version: "test", Acks: AcksAll}), t: t, writing: true}
		defer d.Close()
		d.await("three records", func() bool { return d.now.Count.Present >= 3 && len(d.now.Partition.InSync) == Brokers })
		test(d)
	})
}

func (d *driven) tick() {
	d.t.Helper()
	if d.writing && d.now.Writer.Idle {
		if err := d.Write(); err != nil {
			d.t.Fatal(err)
		}
	}
	d.Tick()
	synctest.Wait()
	time.Sleep(Step)
	d.now = d.Snapshot()
	if c := d.now.Count; len(c.Lost) > 0 || c.Duplicates > 0 || c.Present > c.Acknowledged {
		d.t.Fatalf("%+v", d.now)
	}
}

func (d *driven) await(what string, isSo func() bool) {
	d.t.Helper()
	for began := d.now.At; !isSo(); d.tick() {
		if d.now.At-began > 3*time.Minute {
			d.t.Fatalf("waited in vain for %s: %+v", what, d.now)
		}
	}
}

// repairAndJudge repairs all faults, and checks that every acknowledged record is present exactly once.
func (d *driven) repairAndJudge() {
	d.t.Helper()
	if err := d.Do(Action{Verb: Repair}); err != nil {
		d.t.Fatal(err)
	}
	from := d.Snapshot().Count.Acknowledged
	d.await("writes to three brokers", func() bool {
		return d.now.Count.Acknowledged > from+1 && len(d.now.Partition.InSync) == Brokers
	})
	d.writing = false
	d.await("the reader", func() bool { return d.now.Writer.Idle && d.now.Count.Present == d.now.Count.Acknowledged })
	if report := d.Verify(); !report.OK() {
		d.t.Error(report)
	}
}

// Each fault must move the leadership, because a fault that had no effect would trivially lose nothing.
func TestEachFaultOfTheLeader_MovesIt_AndLosesNothing(t *testing.T) {
	drive(t, func(d *driven) {
		for _, verb := range []Verb{Kill, Freeze, PowerOff, Fill, Isolate, HangDisk, SlowDisk, LoseLarge} {
			d.writing = true
			old := d.now.Partition.Leader
			if err := d.Do(Action{Verb: verb, Broker: old}); err != nil {
				d.t.Fatal(err)
			}
			d.await("another leader after "+string(verb), func() bool {
				return d.now.Reader.From != old && d.now.Broker(d.now.Reader.From).Role == Leader
			})
			d.repairAndJudge()
		}
	})
}

func TestACutInOneDirection_IsShownAsSuch_AndBreaksTheLink(t *testing.T) {
	drive(t, func(d *driven) {
		wantAfter := func(a Action, links []PeerLink, ways []Direction) {
			d.t.Helper()
			if err := d.Do(a); err != nil {
				d.t.Fatal(err)
			}
			if p := d.Snapshot(); !slices.Equal(p.Cut, links) || !slices.Equal(p.CutOneWay, ways) {
				d.t.Errorf("after %v, the links %v and the ways %v are cut", a, p.Cut, p.CutOneWay)
			}
		}
		wantAfter(Action{CutOneWay, 1, 3}, nil, []Direction{{1, 3}})
		wantAfter(Action{CutOneWay, 3, 1}, []PeerLink{{1, 3}}, nil)
		wantAfter(Action{ConnectOneWay, 1, 3}, nil, []Direction{{3, 1}})
		d.await("writes that go around the link", func() bool {
			return slices.Equal(d.now.Partition.Broken, []PeerLink{{1, 3}}) && len(d.now.Partition.InSync) == 2 && d.now.Writer.Idle
		})
		d.repairAndJudge()
	})
}

func TestRandomButtons_LoseNothing(t *testing.T) {
	verbs := []Verb{Kill, Freeze, Thaw, PowerOff, Start, Start, Start, Fill, Free, Isolate, Join, Cut, Connect,
		Blackout, Repair, Repair, Recover, SlowDisk, HangDisk, RepairDisk, LoseLarge, PassLarge, CutOneWay, ConnectOneWay}
	for seed := range sizetest.Pick[uint64](1, 100) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			drive(t, func(d *driven) {
				dice := rand.New(rand.NewPCG(seed, 0))
				for range 20 {
					a := Action{Verb: verbs[dice.IntN(len(verbs))]}
					a.Broker, a.Other = kafka.BrokerID(dice.IntN(4)), kafka.BrokerID(dice.IntN(4))
					d.t.Log(d.now.At, a, d.Do(a)) // rejecting the action is valid too
					for range dice.IntN(1 << dice.IntN(9)) {
						d.tick()
					}
				}
				d.repairAndJudge()
			})
		})
	}
}

func TestTally_ARecordIsLostOnlyWhenALaterOneIsInItsPlace(t *testing.T) {
	tally := newTally()
	want := func(when string, present, doubled int, lost ...int) {
		t.Helper()
		var p Snapshot
		if tally.fillSnapshot(&p); p.Count.Present != present || p.Count.Duplicates != doubled || !slices.Equal(p.Count.Lost, lost) {
			t.Errorf("%s: %+v", when, p.Count)
		}
	}
	tally.found(true, []LogRecord{{0, 1}})
	want("read before it is acknowledged", 0, 0)
	tally.acknowledged(0)
	tally.acknowledged(1)
	tally.found(false, []LogRecord{{1, 2}})
	want("both are read", 2, 0)
	tally.found(true, []LogRecord{{0, 1}})
	want("a new leader shows less for now", 1, 0)
	tally.acknowledged(2)
	tally.found(false, []LogRecord{{1, 3}, {2, 3}})
	want("record 3 follows record 1, twice", 2, 1, 2)
	if tally.verify(false).OK() {
		t.Error("the checker finds nothing")
	}
}

func FuzzCellsOf(f *testing.F) {
	batch, err := batchOf(7, false, nil, time.Unix(1, 0))
	if cells, _ := recordsOf(batch); err != nil || !slices.Equal(cells, []LogRecord{{0, 7}}) {
		f.Fatal(cells, err)
	}
	if cells, err := recordsOf(slices.Concat(batch, batch[:len(batch)-1])); err != nil || len(cells) != 1 {
		f.Fatal("a fetch that ends in the middle of a batch:", cells, err)
	}
	f.Add(batch)
	f.Add(slices.Concat(batch, batch[:len(batch)-1]))
	f.Fuzz(func(t *testing.T, batches []byte) {
		if cells, err := recordsOf(batches); err != nil && cells != nil {
			t.Errorf("%v with an error: %v", cells, err)
		}
	})
}
