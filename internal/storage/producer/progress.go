package producer

import "holdfast/internal/protocol/kafka"

// Progress describes how far a producer's batches of one producer epoch have been committed in a partition.
type Progress struct {
	Epoch     kafka.ProducerEpoch // the producer's newest epoch, or NoProducerEpoch if the producer is unknown
	Committed kafka.Sequence      // the last sequence number below the high watermark, or NoSequence
	HasMore   bool                // true if later batches are in the log but not yet committed
	// MayBeForgotten is true if the producer is unknown, but may have written and been evicted from the table
	// since.
	MayBeForgotten bool
}

// ProgressOf returns how far the producer's batches of the given epoch are committed. It does not modify the table.
func (t *Table) ProgressOf(id kafka.ProducerID, epoch kafka.ProducerEpoch, highWatermark kafka.Offset) Progress {
	e := t.get(id)
	if e == nil {
		return Progress{Epoch: kafka.NoProducerEpoch, Committed: kafka.NoSequence, MayBeForgotten: id <= t.forgotten}
	}
	p := Progress{Epoch: e.epoch, Committed: kafka.NoSequence}
	if e.epoch != epoch {
		return p
	}
	for i := range e.count {
		if b := e.batch(i); b.lastOffset < highWatermark {
			p.Committed = b.lastSequence
		} else {
			p.HasMore = true
		}
	}
	return p
}
