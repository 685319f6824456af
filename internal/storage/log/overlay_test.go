package log

import (
	"runtime"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/journal"
)

// One log can own all of the journal's entries, and copies of them might not fit into a small container.
func TestOverlay_DoesNotCopyTheEntries(t *testing.T) {
	entries := make([]journal.Entry, 50_000)
	for i := range entries {
		base := kafka.Offset(i)
		entries[i] = journal.Entry{Kind: journal.Data, Base: base, End: base + 1, Position: int64(i), Length: 1, Payload: []byte{1}}
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	o := newOverlay(nil, 0, 0, settle(entries, 0, kafka.NoOffset).entries)
	runtime.ReadMemStats(&after)
	each := (after.TotalAlloc - before.TotalAlloc) / uint64(len(entries))
	if t.Logf("%d bytes allocated for each entry", each); each > 80 || len(o.patches) != len(entries) {
		t.Errorf("%d patches, want %d with at most 80 bytes each", len(o.patches), len(entries))
	}
}
