package partition_test

import (
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// A leader without contact with the controller may have a successor, from which a consumer has read further. No answer
// may make that consumer reset its position.
func TestSuspend_AConsumerThatIsAheadKeepsItsPosition(t *testing.T) {
	c := newCluster(t, "a", 1)
	c.elect(c.nodes[0], c.nodes[0])
	c.leader.produce("only")
	o := c.leader.Offsets()
	read := func(from kafka.Offset, last kafka.LeaderEpoch) kafka.ErrorCode {
		return c.leader.Read(partition.ReadRequest{From: from, MaxBytes: 100, CurrentEpoch: o.Epoch, LastFetchedEpoch: last,
			Replica: kafka.NoBroker}).Code
	}
	if code := read(o.LogEnd+1, kafka.NoLeaderEpoch); code != kafka.ErrOffsetOutOfRange {
		t.Errorf("a leader in contact answers %v beyond its end", code)
	}
	c.leader.Suspend(true)
	if code := read(o.LogEnd, o.Epoch); code != kafka.ErrNone {
		t.Errorf("a suspended leader answers %v at its end", code)
	}
	_, ofEpoch := c.leader.EndOfEpoch(o.Epoch+1, o.Epoch)
	for what, code := range map[string]kafka.ErrorCode{"a fetch beyond its end": read(o.LogEnd+1, kafka.NoLeaderEpoch),
		"a fetch after a later epoch": read(o.LogEnd, o.Epoch+1), "the question for a later epoch's end": ofEpoch} {
		if code != kafka.ErrNotLeaderOrFollower {
			t.Errorf("a suspended leader answers %s with %v", what, code)
		}
	}
}
