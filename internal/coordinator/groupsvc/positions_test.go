package groupsvc

import (
	"testing"
	"testing/synctest"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/purgatory"
)

// A coordinator answers only requests for its own epoch, because a deposed coordinator may have a higher committed
// offset than its successor.
func TestPositions_OnlyTheEpochThatIsAskedAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := stepped(t)
		own := int32(c.shardOf("g").Epoch())
		for epoch, want := range map[int32]kafka.ErrorCode{own: kafka.ErrNone, own + 1: kafka.ErrNotCoordinator} {
			q := &wire.FindPositionsRequest{Groups: []wire.FindPositionsRequestGroup{{Group: "g", CoordinatorEpoch: epoch}}}
			if got := c.Positions(purgatory.New(1, func() {}), q)().Groups[0]; kafka.ErrorCode(got.ErrorCode) != want {
				t.Errorf("epoch %d of %d: %+v", epoch, own, got)
			}
		}
	})
}
