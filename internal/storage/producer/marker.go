package producer

import "holdfast/internal/protocol/kafka"

// Marker is a coordinator's request to end a transaction in one partition.
//
// It counts in one leader epoch only, and a coordinator that has sent it for one epoch no longer takes
// the answer of an earlier one. So a late copy can only meet the producer's next transaction at a leader
// that has verified that one itself, and knows its number.
type Marker struct {
	Txn
	MarkerEpoch      kafka.ProducerEpoch // for the batch: Epoch, or the next one
	Commit           bool
	CoordinatorEpoch int32
	LeaderEpoch      kafka.LeaderEpoch
}

// Decision is what a leader does with a marker. With a code it does nothing. Otherwise it writes
// the marker if Write says so, and answers when everything below Await is committed in its epoch.
type Decision struct {
	Code  kafka.ErrorCode
	Write bool
	Await kafka.Offset
}

// Decide decides about a marker for a log that ends at end. It changes nothing but for noting a doubt.
// A marker is written even if nothing is open: an earlier leader may hold a batch that it never
// replicated, and only a committed record of this epoch makes that leader cut it.
func (m *Term) Decide(t *Table, k Marker, end kafka.Offset) Decision {
	s := m.standingOf(t, k.Producer)
	write, skip := Decision{Write: true, Await: end + 1}, Decision{Await: end}
	switch {
	case k.LeaderEpoch < m.epoch && !m.Plants(mutantAnyLeaderEpoch):
		return Decision{Code: kafka.ErrFencedLeaderEpoch}
	case k.LeaderEpoch > m.epoch:
		return Decision{Code: kafka.ErrUnknownLeaderEpoch}
	case !k.isSet() || k.Producer < 0 || k.Epoch < 0 || k.MarkerEpoch < k.Epoch || k.CoordinatorEpoch < 0:
		return Decision{Code: kafka.ErrInvalidRequest}
	case s.e != nil && k.CoordinatorEpoch < s.e.coordinatorEpoch && !m.Plants(mutantAnyCoordinator):
		return Decision{Code: kafka.ErrTransactionCoordinatorFenced}
	case s.open:
		return m.decideOpen(t, s, k, write, skip)
	case s.ended == k.Txn && s.coordinatorEpoch == k.CoordinatorEpoch:
		// A new coordinator writes again, which fences the copies that the old one has under way.
		return Decision{Await: s.markerEnd}
	case s.e != nil && s.e.epoch > k.MarkerEpoch, s.ended.isSet() && s.ended.compare(k.Txn) > 0, m.Plants(mutantNoEmptyMarker):
		return skip
	}
	return write
}

// decideOpen decides while the producer has an open transaction, which any marker would end: readers
// and the cleaner do not look at epochs.
func (m *Term) decideOpen(t *Table, s standing, k Marker, write, skip Decision) Decision {
	// A cut may have taken this transaction's marker and later transactions of the same epoch.
	proven := s.doubt == "" || s.verified.isSet() || k.Version >= 2
	switch order := m.order(s, k.Txn); {
	case order > 0:
		return skip
	case order == 0 && proven, m.Plants(mutantEndsDoubt):
		return write
	}
	m.Doubt(t, k.Producer, s.first, DoubtOvertaken)
	return Decision{Code: kafka.ErrConcurrentTransactions}
}

// Marked notes that the log has the marker, and ends at end with it.
func (m *Term) Marked(t *Table, k Marker, end kafka.Offset) {
	if k.isSet() {
		m.keep(t, k.Producer, known{first: kafka.NoOffset, ended: k.Txn, coordinatorEpoch: k.CoordinatorEpoch, markerEnd: end})
	}
}
