package brokers_test

import (
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// A data directory of feature level 19 must open with a rewound committed offset, a group's gap of reused offsets,
// and an offset in a topic that the group no longer subscribes to. testdata/level19/make.sh created the directory.
func TestLevel19_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.NewTxnCluster(t, 2, 1, "offsets.retention.minutes", "120", "offsets.retention.check.interval.ms", "60000")
		f.Unpack("testdata/level19/level19.tar.gz")
		f.Start()
		l, gaps := f.DialCoordinator(), fixture.GapClusterOf(f.Cluster, f.Admin)
		brokertest.WantValues(t, f.ReadAll("orders", 0, 10), brokertest.Numbers(0, 10))
		gaps.WantMissed("carried", "offsets-reused 4 to 9, skipped 4 to 9")
		l.WantOffset("carried", "orders", 10)

		// Only the stored record of the truncation reveals that this commit skips records.
		brokertest.WantCode(t, "a commit beyond the cut", l.Commit(brokertest.CommitRequest(8, "away", "orders", 8)), kafka.ErrNone)
		gaps.WantMissed("away", "offsets-reused 4 to 7, skipped 4 to 7")

		// Offset retention began an hour ago for the unsubscribed topic "old". For "new" it begins when the
		// member's session expires.
		l.WantOffset("moved", "old", 0)
		<-time.After(65 * time.Minute)
		l = f.DialCoordinator()
		l.WantOffset("moved", "old", -1)
		l.WantOffset("moved", "new", 0)
	})
}
