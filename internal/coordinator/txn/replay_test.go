package txn

import (
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

// history runs random operations on a few transactional IDs, including expiry and forced recoveries.
func history(t testing.TB, seed uint64) *fixture {
	r := rand.New(rand.NewPCG(seed, 1))
	d := newFixture(t)
	for range 100 {
		id := fmt.Sprint("id-", r.IntN(4))
		p := d.m.Describe(id).Value.Producer
		switch r.IntN(16) {
		case 0, 1:
			_, _ = d.initWith(5, initOf(id, noProducer, minute)) // rejection is allowed
		case 2:
			_, _ = d.initWith(5, initOf(id, p, minute)) // rejection is allowed
		case 3, 4:
			// rejection is allowed
			_ = d.add(id, p, part(r.IntN(3)), Partition{Topic: "orders", ID: kafka.TopicID{2}, LeaderEpoch: 7})
		case 5, 6:
			_ = d.verify(id, p, true, part(r.IntN(3))) // rejection is allowed
		case 7, 8, 9:
			_, _ = d.end(int16(4+r.IntN(2)), id, p, r.IntN(2) == 0) // rejection is allowed
		case 10, 11:
			d.deliver()
		case 12:
			d.pass([]kafka.Timestamp{1000, minute, millis(testSettings.IDExpiration)}[r.IntN(3)])
		case 13:
			_ = d.resolve(id, r.IntN(2) == 0) // rejection is allowed
		case 14:
			d.load()
		case 15:
			if r.IntN(4) == 0 {
				d.settings.TruncatedAt = d.settings.Epoch + 1
				d.load()
			}
		}
	}
	return d
}

// compacted simulates a partial compaction. It randomly removes superseded records, and tombstones with no earlier
// record of their key left.
func compacted(r *rand.Rand, log []effect.Stored) []effect.Stored {
	last := map[string]int{}
	for i, each := range log {
		last[string(each.Key)] = i
	}
	var kept []effect.Stored
	seen := map[string]bool{}
	for i, each := range log {
		key := string(each.Key)
		mayGo := each.Value != nil && i < last[key] || each.Value == nil && !seen[key]
		if !mayGo || r.IntN(3) == 0 {
			kept, seen[key] = append(kept, each), true
		}
	}
	return kept
}

func stateOf(t *testing.T, settings Settings, log []effect.Stored, replay func(*Machine, effect.Stored) error) map[string]saved {
	m := New(settings)
	for _, r := range log {
		if err := replay(m, r); err != nil {
			t.Fatal(err)
		}
	}
	state := map[string]saved{}
	for id, e := range m.entries {
		state[id] = e.saved
	}
	return state
}

// firstDifference returns the first seed whose log replays to a different state after compaction.
func firstDifference(t *testing.T, replay func(*Machine, effect.Stored) error) (seed uint64, found bool) {
	for seed := range sizetest.Pick[uint64](100, 5000) {
		d := history(t, seed)
		once := compacted(rand.New(rand.NewPCG(seed, 2)), d.log)
		twice := compacted(rand.New(rand.NewPCG(seed, 3)), once)
		want := stateOf(t, d.settings, d.log, replay)
		for _, log := range [][]effect.Stored{once, twice} {
			if !reflect.DeepEqual(stateOf(t, d.settings, log, replay), want) {
				return seed, true
			}
		}
	}
	return 0, false
}

func TestReplay_AnyCompactionGivesTheSameState(t *testing.T) {
	if seed, found := firstDifference(t, (*Machine).Replay); found {
		t.Fatalf("seed %d", seed)
	}
	counting := func(m *Machine, r effect.Stored) error {
		id, _, _ := decodeKey(r.Key) // Replay reports any decoding error
		before := m.entries[id]
		err := m.Replay(r)
		if e := m.entries[id]; e != nil && before != nil && e.state == Ongoing {
			e.txn.Number = before.txn.Number + 1
		}
		return err
	}
	if _, found := firstDifference(t, counting); !found {
		t.Fatal("a replay that counts transactions by their records was not refuted")
	}
}

func TestReplay_GivesWhatTheMachineHad(t *testing.T) {
	for seed := range sizetest.Pick[uint64](100, 5000) {
		d := history(t, seed)
		d.pass(1000) // lets deferred records be written
		replayed := stateOf(t, d.settings, d.log, (*Machine).Replay)
		for id, e := range d.m.entries {
			if !reflect.DeepEqual(replayed[id], e.saved) {
				t.Fatalf("seed %d, %s:\n%+v\n%+v", seed, id, replayed[id], e.saved)
			}
		}
		if len(replayed) != len(d.m.entries) {
			t.Fatalf("seed %d: %d ids, want %d", seed, len(replayed), len(d.m.entries))
		}
	}
}

// The expected bytes are derived from the format documentation.
func TestCodec_KeepsTheFormat(t *testing.T) {
	old := Producer{ID: 7, Epoch: lastEpoch}
	s := saved{
		state: PrepareCommit, producer: Producer{ID: 9}, timeout: minute, updated: 0x20, last: lastAction{old, committed},
		txn: Transaction{old, 3, 2}, began: 0x10, sole: true, commit: true, markerEpoch: lastEpoch + 1,
		partitions: []Partition{{Topic: "t", ID: kafka.TopicID{1}, Index: 4, LeaderEpoch: 5}},
	}
	want := strings.Join(strings.Fields(`
		0001 0000000000000007 7ffe 0000ea60 02
		02 0274 02 00000004 01 904e 14 01000000000000000000000000000000 00000005
		0000000000000020 0000000000000010
		03 01 08 0000000000000009 02 02 0002
		904e 2d 0000000000000009 0000 0000000000000007 7ffd 01 00 0000000000000007 7ffd 0000000000000003 01 01 00 7ffe`), "")
	value := encodeValue(&s)
	if got := hex.EncodeToString(value); got != want {
		t.Fatalf("\n%s\n%s", got, want)
	}
	if got := hex.EncodeToString(encodeKey("ab")); got != "000000026162" {
		t.Fatal(got)
	}
	for n := range len(value) {
		var corrupt *CorruptionError
		if _, err := decodeValue(value[:n]); !errors.As(err, &corrupt) {
			t.Fatalf("%d bytes of it: %v", n, err)
		}
	}
	m := New(testSettings)
	if err := m.Replay(effect.Stored{Record: effect.Record{Key: []byte{0, 1, 2}, Value: value}}); err != nil || m.Skipped() != 1 {
		t.Fatalf("a key of another kind: %v", err)
	}
}

// A record is either rejected by Replay, or yields a working Machine whose own records can be replayed.
func FuzzReplay(f *testing.F) {
	for _, r := range history(f, 1).log {
		f.Add(r.Key, r.Value, false)
	}
	f.Fuzz(func(t *testing.T, key, value []byte, truncated bool) {
		r := effect.Stored{Record: effect.Record{Key: key, Value: value}}
		if err := New(testSettings).Replay(r); err != nil || len(key)+len(value) > LeastBatchBytes/4 {
			return
		}
		d := newFixture(t)
		d.log = []effect.Stored{r}
		if truncated {
			d.settings.TruncatedAt = 1
		}
		d.load()
		for _, each := range d.m.List(Filter{}).Value {
			each.Wire()
			_ = d.resolve(each.TransactionalID, true)                              // rejection is allowed
			_, _ = d.end(5, each.TransactionalID, each.Producer, false)            // rejection is allowed
			_, _ = d.initWith(5, initOf(each.TransactionalID, noProducer, minute)) // rejection is allowed
		}
		d.deliver()
		d.pass(minute)
		d.load()
	})
}
