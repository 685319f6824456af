package producer

import "holdfast/internal/protocol/kafka"

// These are the reasons for which a partition leader itself marks a transaction as in doubt, meaning that its
// marker may have been lost.
const (
	DoubtTruncated = "the log lost its end while it was open, and its marker may be lost too"
	DoubtGap       = "records were given up while it was open, and its marker may be among them"
	DoubtOvertaken = "its coordinator has gone on to a later transaction"
)

// MarkInDoubt records that the outcome of the producer's open transaction, which begins at the offset `first`, is
// unknown. The transaction then accepts no more batches, and only its own marker or Resolve ends it. An earlier
// reason is kept. An empty reason clears the state, unless the log has lost records.
func (m *LeaderTxns) MarkInDoubt(t *Table, id kafka.ProducerID, first kafka.Offset, why string) {
	if s := m.stateOf(t, id); s.open && s.first == first && (s.doubt == "" || why == "") {
		s.doubt = why
		m.keep(t, id, s.txnState)
	}
}

// MarkOvertaken marks the producer's open transaction as in doubt, because its coordinator has begun a later one.
func (m *LeaderTxns) MarkOvertaken(t *Table, id kafka.ProducerID) {
	m.MarkInDoubt(t, id, m.stateOf(t, id).first, DoubtOvertaken)
}

// Resolve returns the marker that ends an in-doubt transaction. The caller writes the marker without calling
// DecideMarker. The result `ok` is false if the producer has no in-doubt transaction that begins at the offset `first`.
func (m *LeaderTxns) Resolve(t *Table, id kafka.ProducerID, first kafka.Offset, commit bool) (k Marker, ok bool) {
	s := m.stateOf(t, id)
	if !s.open || s.first != first || s.doubt == "" {
		return Marker{}, false
	}
	k = Marker{Txn: s.verified, MarkerEpoch: s.e.epoch, Commit: commit, LeaderEpoch: m.epoch}
	k.Producer, k.Epoch, k.CoordinatorEpoch = id, s.e.epoch, max(s.e.coordinatorEpoch, 0)
	return k, true
}

// Description describes an open transaction as the partition leader knows it.
type Description struct {
	Open
	TransactionalID string // "" until the transaction has written in this leader epoch
	Number          int64  // 0 until the transaction has written in this leader epoch
	Version         int8   // 0 until the transaction has written in this leader epoch
	Doubt           string // why the transaction is in doubt, or "" if it is not
}

// Describe lists the partition's open transactions, oldest first.
func (m *LeaderTxns) Describe(t *Table) []Description {
	var list []Description
	for _, o := range t.OpenTxns() {
		s := m.stateOf(t, o.Producer)
		list = append(list, Description{Open: o, TransactionalID: s.transactionalID, Number: s.verified.Number,
			Version: s.verified.Version, Doubt: s.doubt})
	}
	return list
}
