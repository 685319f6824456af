package log_test

import (
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// A log keeps only a few unwritten windows in memory, so it may have none for the segment at which it is to start.
func TestSetStart_KeepsTheProducersAfterManyRolls(t *testing.T) {
	const id kafka.ProducerID = 7
	disk := newMem(1)
	o := testOptions(disk)
	o.MayStoreChecksums = func() bool { return true }
	l := mustCreate(t, o)
	for producer := &(record.Producer{ID: id}); l.End() < 20; producer = nil {
		data := batchOf(l.End(), 0, 1, 10, 1, producer)
		_, err := l.Append(data, headersOf(data), 1)
		must(t, err)
		must(t, l.Roll())
	}
	must(t, l.Sync())
	must(t, l.SetStart(2))
	if !afterCrash(t, disk).Producers().Knows(id) {
		t.Errorf("after a power cut the log has forgotten producer %d, want it to know the deleted batch", id)
	}
}
