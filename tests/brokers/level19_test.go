package brokers_test

import (
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
)

// TestLevel19_Opens: a directory of feature level 19 opens with an offset that has gone back, a gap of reused offsets, and an
// offset in a topic that its group has left. make.sh beside it tells how it was made.
func TestLevel19_Opens(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newTxnFlock(t, 2, 1, "offsets.retention.minutes", "120", "offsets.retention.check.interval.ms", "60000")
		unpackKept(t, f.boxes[0].ground.Disk, "testdata/level19/level19.tar.gz")
		f.begin()
		l, gaps := f.lineToGroups(), gapShop{f.flock, f.admin, yardOf(f).adm}
		wantValues(t, f.readAll("orders", 0, 10), numbers(0, 10))
		gaps.wantMissed("carried", "offsets-reused 4 to 9, skipped 4 to 9")
		l.wantOffset("carried", "orders", 10)

		// Only the stored cut makes a gap of this commit.
		wantRefusal(t, "a commit beyond the cut", l.commit(commitAt(8, "away", "orders", 8)), kafka.ErrNone)
		gaps.wantMissed("away", "offsets-reused 4 to 7, skipped 4 to 7")

		// The retention of the left topic began an hour ago, and that of the other one with the end of the member's session.
		l.wantOffset("moved", "old", 0)
		<-time.After(65 * time.Minute)
		l = f.lineToGroups()
		l.wantOffset("moved", "old", -1)
		l.wantOffset("moved", "new", 0)
	})
}
