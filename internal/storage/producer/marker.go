package producer

import "holdfast/internal/protocol/kafka"

// Marker is a transaction coordinator's request to end a transaction in one partition.
//
// A marker is valid in one leader epoch only, and a coordinator that has sent it for one epoch ignores responses
// from earlier epochs. A delayed duplicate can therefore meet the producer's next transaction only at a leader that
// has itself verified that transaction and knows its number.
type Marker struct {
	Txn
	MarkerEpoch      kafka.ProducerEpoch // the producer epoch for the marker batch: Epoch or Epoch+1
	Commit           bool
	CoordinatorEpoch int32
	LeaderEpoch      kafka.LeaderEpoch
}

// MarkerDecision tells the partition leader how to handle a transaction marker. If Code is an error, the leader only
// returns that error. Otherwise the leader appends the marker if Write is true, and responds once all offsets below
// Await are committed in its leader epoch.
type MarkerDecision struct {
	Code  kafka.ErrorCode
	Write bool
	Await kafka.Offset
}

// DecideMarker determines how the leader handles the marker k in a log that ends at the offset `end`. Its only side
// effect is that it may mark a transaction as in doubt. A marker is written even if no transaction is open: an
// earlier leader may hold an unreplicated batch, and only a committed record of this epoch makes that broker
// truncate the batch.
func (m *LeaderTxns) DecideMarker(t *Table, k Marker, end kafka.Offset) MarkerDecision {
	s := m.stateOf(t, k.Producer)
	write, skip := MarkerDecision{Write: true, Await: end + 1}, MarkerDecision{Await: end}
	switch {
	case k.LeaderEpoch < m.epoch && !m.Plants(mutantAnyLeaderEpoch):
		return MarkerDecision{Code: kafka.ErrFencedLeaderEpoch}
	case k.LeaderEpoch > m.epoch:
		return MarkerDecision{Code: kafka.ErrUnknownLeaderEpoch}
	case !k.isSet() || k.Producer < 0 || k.Epoch < 0 || k.MarkerEpoch < k.Epoch || k.CoordinatorEpoch < 0:
		return MarkerDecision{Code: kafka.ErrInvalidRequest}
	case s.e != nil && k.CoordinatorEpoch < s.e.coordinatorEpoch && !m.Plants(mutantAnyCoordinator):
		return MarkerDecision{Code: kafka.ErrTransactionCoordinatorFenced}
	case s.open:
		return m.decideOpen(t, s, k, write, skip)
	case s.ended == k.Txn && s.coordinatorEpoch == k.CoordinatorEpoch:
		// The same coordinator has repeated its request. A new coordinator's marker is written again instead, which
		// fences the old coordinator's requests in flight.
		return MarkerDecision{Await: s.markerEnd}
	case s.e != nil && s.e.epoch > k.MarkerEpoch, s.ended.isSet() && s.ended.compare(k.Txn) > 0, m.Plants(mutantNoEmptyMarker):
		return skip
	}
	return write
}

// decideOpen handles a marker while the producer has an open transaction. Any marker would end that transaction,
// because consumers and compaction ignore producer epochs.
func (m *LeaderTxns) decideOpen(t *Table, s producerState, k Marker, write, skip MarkerDecision) MarkerDecision {
	// A truncation may have removed this transaction's marker and later transactions of the same producer epoch. A
	// matching epoch alone then does not prove that the marker belongs to the open transaction.
	proven := s.doubt == "" || s.verified.isSet() || k.Version >= 2
	switch order := m.order(s, k.Txn); {
	case order > 0:
		return skip
	case order == 0 && proven, m.Plants(mutantEndsDoubt):
		return write
	}
	m.MarkOvertaken(t, k.Producer)
	return MarkerDecision{Code: kafka.ErrConcurrentTransactions}
}

// Marked records that the marker k was appended, and that the log end offset after the marker is `end`.
func (m *LeaderTxns) Marked(t *Table, k Marker, end kafka.Offset) {
	if k.isSet() {
		m.keep(t, k.Producer, txnState{first: kafka.NoOffset, ended: k.Txn, coordinatorEpoch: k.CoordinatorEpoch, markerEnd: end})
	}
}
