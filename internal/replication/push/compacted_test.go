package push

import (
	"testing"
	"time"

	"holdfast/internal/replication/follower"
	"holdfast/internal/replication/partition"
)

// compact makes the topic of a pushing pair compacted, which must stop the pushing.
func (x *pair) compact() {
	x.t.Helper()
	compacted := x.settings
	compacted.Compact = true
	x.leader.SetConfig(&compacted)
	x.follower.SetConfig(&compacted)
	x.write(10)
	x.wantFetching()
}

// reportExpiry sends the progress report that also says below which offset the follower's tombstones have expired.
func (x *pair) reportExpiry() {
	x.t.Helper()
	progress, _ := x.follower.Progress()
	x.succeeds(x.leader.ReplicaProgress(follows, incarnation, progress))
}

func TestPush_OfACompactedTopicWaitsUntilNothingElseIsToBeSaid(t *testing.T) {
	x := newPair(t)
	if x.compact(); x.writeAndFetch() {
		t.Fatal("the leader pushes, although it does not know which tombstones the follower needs")
	}
	x.reportExpiry()
	x.offer.CleanTarget = 1
	if x.readParked().Pushed {
		t.Fatal("the leader pushes, although the follower has outdated limits for compaction")
	}
	x.beginPushing()
	if x.write(100); x.deliver() < 100 {
		t.Error("the follower refuses the batch")
	}
}

func TestPush_KeepsTheFollowersLimitsForCompaction(t *testing.T) {
	x := newPair(t)
	told := follower.Response{Epoch: x.epoch, From: x.follower.Log().End(), HighWatermark: x.committed()}
	told.Told.ReapableOnAll, told.Told.CleanTarget = 1, 2
	x.must(x.follower.Replicate(partition.Replicated{Response: told}))
	x.write(10)
	x.deliver()
	if got, err := x.follower.Cleanable(time.Hour); err != nil || got.Everywhere != 1 || got.Wanted != 2 {
		t.Errorf("after a push, the limits are %+v: %v", got, err)
	}
}
