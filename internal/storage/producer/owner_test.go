package producer

import (
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// A producer epoch belongs to the first principal that writes in it, until the partition's leader changes or a new
// epoch begins.
func TestOwner_TheFirstWriterOwnsTheEpoch(t *testing.T) {
	alice, bob := OwnerOf("User:alice"), OwnerOf("User:bob")
	batch := func(epoch kafka.ProducerEpoch, sequence kafka.Sequence) record.Header {
		return record.Header{ProducerID: 7, ProducerEpoch: epoch, BaseSequence: sequence, BaseOffset: kafka.Offset(sequence), Count: 1}
	}
	table := New()
	write := func(h record.Header, who Owner) bool {
		if table.isOwnedByAnother(&h, who) {
			return false
		}
		h.BaseOffset = table.End()
		table.Apply(h, 0)
		table.Own(h, who)
		return true
	}
	if !write(batch(0, 0), alice) || !write(batch(0, 1), alice) {
		t.Fatal("the first writer is refused")
	}
	if write(batch(0, 2), bob) || table.Clone().isOwnedByAnother(new(batch(0, 2)), alice) ||
		!table.Clone().isOwnedByAnother(new(batch(0, 2)), bob) {
		t.Error("somebody else writes in the epoch")
	}
	if table.isOwnedByAnother(new(batch(0, 2)), Owner{}) {
		t.Error("a batch that nobody is asked about is refused")
	}
	if !write(batch(1, 0), bob) || write(batch(1, 1), alice) {
		t.Error("a new epoch does not belong to who began it")
	}
	h := batch(1, 1)
	h.BaseOffset = table.End()
	table.Apply(h, 0) // a batch replicated from another leader
	if !write(batch(1, 2), alice) || write(batch(1, 3), bob) {
		t.Error("after a fail-over the first writer does not count")
	}
}
