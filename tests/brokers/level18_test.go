package brokers_test

import (
	"testing"

	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/protocol/kafka"
)

// A data directory of feature level 18 must open with its share group, whose share-partition resumes where it
// stopped. testdata/level18/make.sh created the directory.
func TestLevel18_Opens(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newTxnFlock(t, 2, 1)
		unpackKept(t, f.boxes[0].ground.Disk, "testdata/level18/level18.tar.gz")
		f.begin()
		y := shareRigOf(f)
		y.wantFigures("start 5, waiting 5, accepted 3, expired 2")
		if code := y.seek(0); code != kafka.ErrNonEmptyGroup {
			t.Errorf("its member is gone: %v", code)
		}
		a := y.joinConsumer("a")
		a.gets(10, "5-9x1")
		a.acks(sharepartition.Reject, 5, 5, kafka.ErrNone)
		wantValues(t, y.readAll("dlq.work", 0, 1), []string{"5"})
	})
}
