package brokers_test

import (
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
)

// A data directory of feature level 19 must open with a rewound committed offset, a group's gap of reused offsets,
// and an offset in a topic that the group no longer subscribes to. testdata/level19/make.sh created the directory.
func TestLevel19_Opens(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newTxnFlock(t, 2, 1, "offsets.retention.minutes", "120", "offsets.retention.check.interval.ms", "60000")
		unpackKept(t, f.boxes[0].ground.Disk, "testdata/level19/level19.tar.gz")
		f.begin()
		l, gaps := f.lineToGroups(), gapRig{f.flock, f.admin, shareRigOf(f).adm}
		wantValues(t, f.readAll("orders", 0, 10), numbers(0, 10))
		gaps.wantMissed("carried", "offsets-reused 4 to 9, skipped 4 to 9")
		l.wantOffset("carried", "orders", 10)

		// Only the stored record of the truncation reveals that this commit skips records.
		wantRefusal(t, "a commit beyond the cut", l.commit(commitAt(8, "away", "orders", 8)), kafka.ErrNone)
		gaps.wantMissed("away", "offsets-reused 4 to 7, skipped 4 to 7")

		// Offset retention began an hour ago for the unsubscribed topic "old". For "new" it begins when the
		// member's session expires.
		l.wantOffset("moved", "old", 0)
		<-time.After(65 * time.Minute)
		l = f.lineToGroups()
		l.wantOffset("moved", "old", -1)
		l.wantOffset("moved", "new", 0)
	})
}
