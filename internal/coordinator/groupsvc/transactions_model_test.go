package groupsvc

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/storage/producer"
	"holdfast/tests/harness/sizetest"
)

// Disk fill levels, in eighths of the reserved space used. Transaction markers may use up to four eighths.
const (
	roomy, full, overfull int64 = 0, 1, 5
)

// txnModel is a seeded simulation around a fixture, with the real coordinator runtime, partition and log. Commits
// and markers are delayed and duplicated, the disk fills up, and the coordinator fails over.
type txnModel struct {
	*fixture
	dice *rand.Rand
	used int64

	epoch   kafka.ProducerEpoch // producer epoch of the open transaction
	results []bool              // whether each earlier transaction committed
	late    []verifiedCommit

	// Each commit uses a higher offset than the last. pending is 0 if the open transaction has no offset that would
	// take effect.
	last, committed, pending int64
}

type verifiedCommit struct {
	epoch       kafka.ProducerEpoch
	leaderEpoch kafka.LeaderEpoch
	send        func(at int64) *Ticket
}

func (d *txnModel) verify() verifiedCommit {
	return verifiedCommit{d.epoch, d.shardOf("g").Epoch(), d.verified(d.epoch)}
}

func (d *txnModel) arrive(c verifiedCommit) error {
	d.last++
	due := c.epoch == d.epoch && c.leaderEpoch == d.shardOf("g").Epoch() && d.used == roomy
	switch code := d.outcome(c.send(d.last)).Code; {
	case due && code != kafka.ErrNone:
		return fmt.Errorf("a commit of the open transaction is refused: %w", code)
	case !due && code == kafka.ErrNone:
		return errors.New("a commit is taken that is late, or has no room")
	case due:
		d.pending = d.last
	}
	return nil
}

func (d *txnModel) commitPlain() {
	d.last++
	if d.outcome(d.Commit(nobody(), 9, offsetAt(d.last))).Code == kafka.ErrNone {
		d.committed, d.pending = d.last, 0
	}
}

func (d *txnModel) end(commit bool) error {
	ticket := d.finish(d.epoch, commit)
	synctest.Wait()
	d.steps()
	if o, early := ticket.Outcome(); early && o.Code == kafka.ErrNone {
		return errors.New("a marker is answered while only the leader has it")
	}
	switch code := d.outcome(ticket).Code; {
	case (code == kafka.ErrNone) != (d.used < overfull):
		return fmt.Errorf("a marker gets %w with %d eighths of the reserve used", code, d.used)
	case code != kafka.ErrNone:
		return nil
	case commit && d.pending > 0:
		d.committed = d.pending
	}
	d.epoch, d.results, d.pending = d.epoch+1, append(d.results, commit), 0
	return nil
}

func (d *txnModel) act() error {
	switch n := d.dice.IntN(20); {
	case n < 6:
		return d.arrive(d.verify())
	case n < 8:
		d.late = append(d.late, d.verify())
	case n < 11 && len(d.late) > 0:
		return d.arrive(d.late[max(0, len(d.late)-1-d.dice.IntN(3))])
	case n < 15:
		return d.end(d.dice.IntN(2) == 0)
	case n < 16 && d.epoch > 0:
		old := d.dice.IntN(len(d.results))
		d.outcome(d.finish(kafka.ProducerEpoch(old), d.results[old]))
	case n < 17:
		d.commitPlain()
	default:
		d.used = []int64{roomy, roomy, roomy, full, overfull}[d.dice.IntN(5)]
		d.b.Fill(d.used)
	}
	return nil
}

func (d *txnModel) step() error {
	if d.dice.IntN(15) == 0 {
		d.failOver()
	}
	s := d.shardOf("g")
	if err := d.act(); err != nil {
		return err
	}
	want := fmt.Sprint(d.committed)
	if d.pending > 0 {
		want = kafka.ErrUnstableOffsetCommit.Error()
	}
	if got := d.stable(); got != want || !s.Active() {
		return fmt.Errorf("the group is at %s, want %s; still loaded: %t", got, want, s.Active())
	}
	return nil
}

// exploreTxnModel runs one simulation per seed, and returns the first error that contains `shows`.
func exploreTxnModel(t *testing.T, seeds uint64, mutate func(*fixture), shows string) error {
	for seed := range seeds {
		var err error
		synctest.Test(t, func(t *testing.T) {
			d := &txnModel{fixture: newFixture(t), dice: rand.New(rand.NewPCG(seed, 5)), committed: -1}
			mutate(d.fixture)
			for step := 0; step < 150 && err == nil; step++ {
				if err = d.step(); err != nil {
					err = fmt.Errorf("seed %d, step %d: %w", seed, step, err)
				}
			}
		})
		if err != nil && strings.Contains(err.Error(), shows) {
			return err
		}
	}
	return nil
}

// The group's offset reflects exactly the committed transactions, no producer request unloads the shard, and a full
// disk keeps no transaction open.
func TestTransactions_Model(t *testing.T) {
	if err := exploreTxnModel(t, sizetest.Pick[uint64](3, 200), func(*fixture) {}, ""); err != nil {
		t.Fatal(err)
	}
	mutants := maps.Clone(fixtureMutants)
	mutants["a marker needs as much room as a commit"] = func(d *fixture) {
		d.mark = func(w *purgatory.Waiter, m producer.Marker) *Ticket {
			if d.b.Partitions[0].Admits() != kafka.ErrNone {
				return Refused(w, kafka.ErrCoordinatorNotAvailable)
			}
			return d.WriteMarker(w, 0, m)
		}
	}
	for name, shows := range map[string]string{
		"markers go past the shard":                   "the group is at",
		"a marker is answered when it is appended":    "only the leader has it",
		"a commit that was verified once is admitted": "a commit is taken that is late",
		"a marker needs as much room as a commit":     "a marker gets",
	} {
		if err := exploreTxnModel(t, 20, mutants[name], shows); err == nil {
			t.Errorf("mutant %q was not refuted", name)
		} else {
			t.Logf("mutant %q: %v", name, err)
		}
	}
}
