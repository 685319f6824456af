package log_test

import (
	"testing"

	"holdfast/internal/storage/log"
)

// Retention or compaction may remove a segment while a range of it is remembered as cached. Giving that range back must not evict
// the same bytes of a neighbouring segment.
func TestKeptHistory_EvictsNothingForASegmentThatIsGone(t *testing.T) {
	c := &cacheFS{FS: newMem(1)}
	l, err := log.Create(testOptions(c))
	must(t, err)
	defer func() { must(t, l.Close()) }()
	appendBatch(t, l, 2, 100, 1)

	c.drops = 0
	if l.DropHistory(1, 100); c.drops != 0 {
		t.Fatalf("no segment has the base offset 1, but %d ranges were evicted", c.drops)
	}
	if l.DropHistory(0, 100); c.drops != 1 {
		t.Errorf("%d ranges of the existing segment were evicted, want 1", c.drops)
	}
}
