package producer

import "holdfast/internal/protocol/kafka"

// Why a leader finds by itself that a transaction is in doubt.
const (
	DoubtCut       = "the log lost its end while it was open, and its marker may be lost too"
	DoubtGap       = "records were given up while it was open, and its marker may be among them"
	DoubtOvertaken = "its coordinator has gone on to a later transaction"
)

// Doubt notes that the outcome of a producer's open transaction, which begins at first, is not known.
// Nothing joins it then, and only its own marker or Resolve ends it. The first reason stays. An empty
// one withdraws the doubt, unless the log has lost records.
func (m *Term) Doubt(t *Table, id kafka.ProducerID, first kafka.Offset, why string) {
	if s := m.standingOf(t, id); s.open && s.first == first && (s.doubt == "" || why == "") {
		s.doubt = why
		m.keep(t, id, s.known)
	}
}

// Resolve returns the marker that ends a transaction in doubt, to be written without Decide; ok is
// false if the producer has none that begins at first.
func (m *Term) Resolve(t *Table, id kafka.ProducerID, first kafka.Offset, commit bool) (k Marker, ok bool) {
	s := m.standingOf(t, id)
	if !s.open || s.first != first || s.doubt == "" {
		return Marker{}, false
	}
	k = Marker{Txn: s.verified, MarkerEpoch: s.e.epoch, Commit: commit, LeaderEpoch: m.epoch}
	k.Producer, k.Epoch, k.CoordinatorEpoch = id, s.e.epoch, max(s.e.coordinatorEpoch, 0)
	return k, true
}

// Description is an open transaction as its leader knows it.
type Description struct {
	Open
	TransactionalID string // "" until it has written in this term
	Number          int64  // 0 likewise
	Version         int8   // 0 likewise
	Doubt           string // why it is in doubt; "": it is not
}

// Describe lists the open transactions, the oldest first.
func (m *Term) Describe(t *Table) []Description {
	var list []Description
	for _, o := range t.OpenTxns() {
		s := m.standingOf(t, o.Producer)
		list = append(list, Description{Open: o, TransactionalID: s.transactionalID, Number: s.verified.Number,
			Version: s.verified.Version, Doubt: s.doubt})
	}
	return list
}
