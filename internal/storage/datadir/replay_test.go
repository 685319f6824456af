package datadir

import (
	"log/slog"
	"runtime"
	"testing"

	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/journal"
)

// A start after a crash must fit into a small container, whether the journal has large or small rounds.
func TestReplay_AllocatesLittleMoreThanTheJournalHolds(t *testing.T) {
	const logs = 100
	for _, perRound := range []int{1, 1000} {
		e := env.NewTest(1).Env
		d := must(Open(Options{Env: e, Dir: "/data", NodeID: kafka.NoBroker, Log: slog.New(slog.DiscardHandler), Stepped: true}))
		var round journal.Round
		payload, written := make([]byte, 170), 0
		for d.Usage().Used < 7<<20 {
			round.Reset()
			for range perRound {
				key, base := journal.Key{Partition: kafka.PartitionIndex(written % logs)}, kafka.Offset(written/logs)
				round.Add(&journal.Entry{Kind: journal.Data, Key: key, Base: base, End: base + 1, Length: int64(len(payload))}, payload)
				written++
			}
			must(d.journal.Commit(&round))
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		if err := d.replay(); err != nil {
			t.Fatal(err)
		}
		runtime.ReadMemStats(&after)
		if got, used := int64(after.TotalAlloc-before.TotalAlloc), d.Usage().Used; got > used*3/2 {
			t.Errorf("%d entries in each round: %d bytes were allocated for %d in the journal", perRound, got, used)
		}
		for key, entries := range d.mu.unread {
			for i, entry := range entries {
				if entry.Key != key || entry.Base != kafka.Offset(i) {
					t.Fatalf("entry %d of %v is %+v", i, key, entry)
				}
			}
			written -= len(entries)
		}
		if written != 0 {
			t.Errorf("%d entries are missing", written)
		}
	}
}
