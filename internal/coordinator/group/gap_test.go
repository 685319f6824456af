package group

import (
	"testing"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

// A gap in the log has no producer ID. Replay must not mistake it for a transaction marker of producer 0.
func TestReplay_AGapEndsNoTransaction(t *testing.T) {
	m := New(Settings{})
	offset := Record{Key: encodeOffsetKey("g", kafka.TopicPartition{Topic: "t"}), Value: encodeOffset(committed{offset: 7})}
	for _, r := range []effect.Stored{{Record: offset, Kind: effect.Transactional}, {Kind: effect.Gap}} {
		if err := m.ReplayStored(r); err != nil {
			t.Fatal(err)
		}
	}
	if pending := m.AppendPending(nil); len(pending) != 1 {
		t.Fatalf("pending: %+v", pending)
	}
}
