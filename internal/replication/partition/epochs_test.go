package partition_test

import (
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// A client that asks where an epoch ends learns of it what the log has, if it believes
// in the epoch of now.
func TestEndOfEpoch_OverTwoEpochs(t *testing.T) {
	w := newWorld(t, nil)
	w.append(partition.WaitISR, nil, "a", "b")
	w.lead(4)
	w.append(partition.WaitISR, nil, "c", "d", "e")
	none := partition.EpochEnd{Epoch: kafka.NoLeaderEpoch, End: kafka.NoOffset}
	for _, x := range []struct {
		name            string
		epoch, believed kafka.LeaderEpoch
		want            partition.EpochEnd
		code            kafka.ErrorCode
	}{
		{"older than the log", 0, 4, partition.EpochEnd{Epoch: 0, End: 0}, kafka.ErrNone},
		{"the first", 1, 4, partition.EpochEnd{Epoch: 1, End: 2}, kafka.ErrNone},
		{"one without records, between them", 3, 4, partition.EpochEnd{Epoch: 1, End: 2}, kafka.ErrNone},
		{"the newest", 4, 4, partition.EpochEnd{Epoch: 4, End: 5}, kafka.ErrNone},
		{"one to come", 5, 4, none, kafka.ErrNone},
		{"without a belief", 1, kafka.NoLeaderEpoch, partition.EpochEnd{Epoch: 1, End: 2}, kafka.ErrNone},
		{"a belief of before", 1, 1, partition.EpochEnd{}, kafka.ErrFencedLeaderEpoch},
		{"a belief from the future", 1, 5, partition.EpochEnd{}, kafka.ErrUnknownLeaderEpoch},
	} {
		if got, code := w.EndOfEpoch(x.epoch, x.believed); got != x.want || code != x.code {
			t.Errorf("%s: %+v and code %d, want %+v and %d", x.name, got, code, x.want, x.code)
		}
	}
	w.Resign()
	if _, code := w.EndOfEpoch(1, kafka.NoLeaderEpoch); code != kafka.ErrNotLeaderOrFollower {
		t.Errorf("without a role: code %d", code)
	}
}
