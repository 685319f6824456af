package follower_test

import (
	"fmt"
	"math"
	"strings"
	"testing"
)

// sequence is a walk without random choices, and its result. Writes are for one key, a crash moves the high watermark back as
// far as it can, and a trim or an eviction reaches the leader's high watermark.
type sequence struct {
	name     string
	failures int
	moves    string
	want     string
}

const allCatchUp = "all followers catch up"

// safeSequences meet every demand of the model.
var safeSequences = []sequence{
	{"a former leader's uncommitted tail ends at the log start", 0,
		"write 0, elect 1, shrink the ISR 0, write 1, catch up 2, trim 1",
		allCatchUp},
	{"the leader has wrong epochs below its log start", 1,
		"write 0, catch up 1, catch up 2, catch up 1, write 0, elect 1, shrink the ISR 0, write 1, trim 1, keep wrong epochs 1",
		allCatchUp},
	{"a blind leader has lost its history", 1,
		"write 0, catch up 1, catch up 2, shrink the ISR 2, elect 1, write 1, catch up 0, trim 1, catch up 0, lose the history 1",
		"offline: [2]"},
	{"the next leader has the history", 1,
		"write 0, catch up 1, catch up 2, shrink the ISR 2, elect 1, write 1, catch up 0, trim 1, catch up 0, lose the history 1, " +
			"catch up 2, elect 0",
		allCatchUp},
	{"a restored leader lacks records that a follower has compacted", 2,
		"write 0, take a snapshot 0, delete 0, catch up 1, catch up 2, catch up 1, remove tombstones 1, restore the leader 0",
		"offline: [1 2]"},
	{"a restored leader lacks records that a follower has copied after their compaction", 2,
		"shrink the ISR 2, write 0, take a snapshot 0, write 0, catch up 1, compact 0, catch up 2, restore the leader 0",
		"offline: [2]"},
	{"a restored leader interrupts the copy of a compacted log", 2,
		"shrink the ISR 2, write 0, take a snapshot 0, write 0, catch up 1, compact 0, get the metadata 2, fetch 2, restore the leader 0",
		allCatchUp},
	{"a follower is restored from before a forced recovery", 3,
		"shrink the ISR 1, write 0, catch up 2, evict 0, force a recovery 1, " +
			"take a snapshot 0, write 1, catch up 0, restore a follower 0",
		"offline: [0]"},
	{"a follower is restored with records that it has compacted, and that a forced recovery has given up", 3,
		"write 0, catch up 1, shrink the ISR 1, write 0, catch up 2, compact 0, force a recovery 1, take a snapshot 0, catch up 0, " +
			"restore a follower 0",
		"offline: [0]"},
	{"a restored follower fetches from a crashed leader before the metadata has its restart", 2,
		"write 0, catch up 1, take a snapshot 1, delete 0, catch up 1, catch up 2, remove tombstones 0, crash 0, restore a follower 1, " +
			"fetch 1",
		allCatchUp},
	{"a restored follower has a deleted key, and its crashed leader has missed the tombstone", 3,
		"shrink the ISR 2, write 0, catch up 1, take a snapshot 1, delete 0, catch up 1, remove tombstones 0, catch up 2, elect 2, " +
			"crash 2, restore a follower 1",
		allCatchUp},
	{"a restored follower has a deleted key, and its crashed leader has lost its ledger", 3,
		"write 0, catch up 1, take a snapshot 1, delete 0, catch up 1, catch up 2, remove tombstones 0, crash 0, lose the ledger 0, " +
			"restore a follower 1",
		allCatchUp},
	{"an operator goes back to the history that a restored leader lacked", 3,
		"take a snapshot 0, write 0, catch up 1, catch up 2, catch up 2, make a checkpoint 0, restore the leader 0, write 0, " +
			"catch up 1, catch up 1, evict 0, catch up 1, force a recovery 2",
		allCatchUp},
	{"an operator chooses the replica whose records a restored leader has evicted past", 3,
		"take a snapshot 0, write 0, write 0, catch up 1, catch up 2, catch up 2, restore the leader 0, write 0, write 0, write 0, " +
			"write 0, catch up 1, catch up 1, evict 0, force a recovery 2, catch up 0, elect 0, catch up 2",
		allCatchUp},
	{"forced recoveries alternate between two histories, and empty a follower", 4,
		"take a snapshot 1, shrink the ISR 2, write 0, write 0, catch up 1, evict 0, restore a follower 1, force a recovery 1, write 1, " +
			"write 1, catch up 2, catch up 2, force a recovery 0, catch up 1, force a recovery 2, catch up 1",
		allCatchUp},
}

// limits violate a demand. Each takes more than two failures.
var limits = []sequence{
	{"a follower that has lost its ledger lacks a key behind a restored leader", 3,
		"write 0, take a snapshot 0, write 0, catch up 1, catch up 2, catch up 1, compact 1, restore the leader 0, lose the ledger 1",
		"a follower at the leader's log end has other values"},
	{"an empty follower that has lost its history waits above a restored leader's log end", 3,
		"take a snapshot 0, write 0, write 0, catch up 1, catch up 2, trim 0, catch up 1, lose the history 1, restore the leader 0",
		"a follower does not catch up"},
	{"the same follower keeps its producer state once that leader's log is long enough", 3,
		"take a snapshot 0, write 0, catch up 1, catch up 2, trim 0, catch up 1, lose the history 1, restore the leader 0",
		"a follower has matched with state from a record at offset 0 that the leader never had"},
	{"a follower is restored with half a compacted log from before a forced recovery, and lacks a key", 3,
		"write 0, catch up 1, take a snapshot 1, shrink the ISR 2, write 0, catch up 1, compact 0, get the metadata 2, fetch 2, " +
			"take a snapshot 2, restore a follower 1, force a recovery 1, catch up 2, restore a follower 2",
		"a follower at the leader's log end has other values"},
	{"a late response removes records that the next forced recovery has brought back", 4,
		"take a snapshot 1, shrink the ISR 2, write 0, catch up 1, evict 0, restore a follower 1, force a recovery 1, write 1, " +
			"catch up 2, catch up 2, force a recovery 0, get the metadata 2, send a fetch 2, force a recovery 1, fetch 2",
		"action 9 removes the committed record at offset 0 without a copy"},
}

// play returns the demand that the sequence violates, or else which followers end up offline.
func (s sequence) play(r rules) (result string, m *model) {
	m = newModel(r, math.MaxInt)
	m.trace = &strings.Builder{}
	err := m.run(parse(s.moves))
	if err != nil {
		return err.Error(), m
	}
	var offline []int
	for i, x := range m.replicas {
		if x.isOffline {
			offline = append(offline, i)
		}
	}
	if len(offline) > 0 {
		return fmt.Sprintf("offline: %v", offline), m
	}
	return allCatchUp, m
}

func (s sequence) check(t *testing.T) {
	t.Helper()
	got, m := s.play(realRules)
	if got != s.want || m.failures != s.failures {
		t.Errorf("%s: %q after %d failures, want %q after %d\n%s", s.name, got, m.failures, s.want, s.failures, m.trace)
	}
}

func TestModel_SafeSequences(t *testing.T) {
	for _, s := range safeSequences {
		s.check(t)
	}
}

func TestModel_LimitsTakeThreeFailures(t *testing.T) {
	for _, s := range limits {
		s.check(t)
		if s.failures <= failuresMax {
			t.Errorf("%s: a limit with %d failures, want more than %d", s.name, s.failures, failuresMax)
		}
	}
}
