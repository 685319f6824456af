package brokers_test

import (
	"testing"

	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// A data directory of feature level 18 must open with its share group, whose share-partition resumes where it
// stopped. testdata/level18/make.sh created the directory.
func TestLevel18_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.NewTxnCluster(t, 2, 1)
		f.Unpack("testdata/level18/level18.tar.gz")
		f.Start()
		y := fixture.ShareClusterOf(f)
		y.WantFigures("start 5, waiting 5, accepted 3, expired 2")
		if code := y.ResetStart(0); code != kafka.ErrNonEmptyGroup {
			t.Errorf("its member is gone: %v", code)
		}
		a := y.JoinConsumer("a")
		a.Gets(10, "5-9x1")
		a.Acks(sharepartition.Reject, 5, 5, kafka.ErrNone)
		brokertest.WantValues(t, y.ReadAll("dlq.work", 0, 1), []string{"5"})
	})
}
