package producer_test

import (
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/producer"
)

// Repeatable must return the offset of each producer's fifth-last batch, for any number of producers.
func TestRepeatable(t *testing.T) {
	table := producer.New()
	for id := range kafka.ProducerID(4) {
		for sequence := range kafka.Sequence(7) {
			table.Apply(record.Header{BaseOffset: table.End(), ProducerID: id, BaseSequence: sequence, Count: 1}, 0)
		}
		if all := table.Repeatable(); len(all) != int(id)+1 || all[id] != table.End()-5 {
			t.Errorf("%d producers, up to offset %d: %v", id+1, table.End(), all)
		}
	}
}
