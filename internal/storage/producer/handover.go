package producer

import "holdfast/internal/protocol/kafka"

// Below returns a table of the remembered batches that end below the offset `start`, for a follower whose log begins
// there. The follower learns the later batches from the log. No transaction is open in the result, because a log start
// never passes an open transaction.
func (t *Table) Below(start kafka.Offset) *Table {
	below := NewAt(start)
	for e := t.first; e != nil; e = e.next {
		kept := &entry{id: e.id, epoch: e.epoch, coordinatorEpoch: e.coordinatorEpoch, timestamp: e.timestamp,
			txnFirst: kafka.NoOffset, appendedAt: e.appendedAt}
		if e.isTransactional() {
			kept.coordinatorEpoch = max(e.coordinatorEpoch, 0)
		}
		for i := uint8(0); i < e.count && e.batch(i).lastOffset < start; i++ {
			kept.push(e.batch(i))
		}
		// An entry without batches stands for a marker that has fenced the producer's earlier epochs.
		if kept.count > 0 || e.count == 0 {
			below.insert(kept)
		}
	}
	return below
}
