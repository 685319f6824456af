package txn

import (
	"maps"
	"slices"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
)

// Replay applies one committed record of the log, in log order, before Loaded. An id is what its last record says, so
// every compaction of the log gives the same state. A key of an unknown kind is skipped and counted. A record that is
// damaged, or whose value this version cannot read, gives a *CorruptionError: to go on with an older value could take
// back a commit. Nothing of key and value is kept.
func (m *Machine) Replay(r effect.Stored) error {
	invariant.Check(!m.loaded, "txn: replay after Loaded")
	if r.Kind == effect.Gap {
		m.recovered = true
		for _, e := range m.entries { // the next record of any of them may have been there
			e.distrust()
		}
		return nil
	}
	if r.Kind != effect.Plain {
		m.skipped++
		return nil
	}
	id, known, err := decodeKey(r.Key)
	if err != nil {
		return err
	}
	if !known {
		m.skipped++
		return nil
	}
	if r.Value == nil {
		delete(m.entries, id)
		return nil
	}
	s, err := decodeValue(r.Value)
	if err != nil {
		return err
	}
	e := &entry{id: id, saved: s}
	switch {
	case r.LeaderEpoch < m.settings.TruncatedAt:
		e.distrust()
	case r.LeaderEpoch < m.settings.RecoveredAt:
		// Its transaction ends as it would have. But nobody can rule out that the lost brokers gave out later epochs.
		e.trust = max(e.trust, outdated)
	}
	m.entries[id] = e
	return nil
}

// distrust is for a record whose successors may be lost. A decision stands, and markers that raise the epoch can end no
// other transaction. Markers that keep the epoch could end a later one of which the log knows nothing.
func (e *entry) distrust() {
	e.unwritten = true
	e.trust = outdated
	if e.state == Ongoing || e.state.Ending() && e.markerEpoch == e.txn.Epoch {
		e.trust = inDoubt
	}
	if e.txn.Version == 1 && e.producer == e.txn.Producer { // otherwise its epoch was over
		e.sole = false
	}
	if e.last.of == e.producer {
		e.last = noMemory
	}
}

// Loaded ends the replay. Decided transactions send their markers again. An open one gets its whole timeout anew: no two
// brokers' clocks are compared, and the time without a coordinator is not held against the producer.
func (m *Machine) Loaded(now kafka.Timestamp) Effects {
	invariant.Check(!m.loaded, "txn: loaded twice")
	m.loaded = true
	o := m.begin(now)
	for _, id := range slices.Sorted(maps.Keys(m.entries)) {
		e := m.entries[id]
		if e.txn.Number > 0 {
			m.byProducer[e.txn.ID] = e
		}
		m.account(e)
		switch {
		case e.trust == inDoubt:
		case e.state == Ongoing:
			e.deadline = now + kafka.Timestamp(e.timeout)
			e.connection = m.settings.FirstConnection // nobody knows on which one it began
		case e.state.Ending():
			o.mark(e, true)
		case e.unwritten:
			e.deadline = now
		default:
			o.rest(e)
		}
		o.schedule(e)
	}
	return o.finish()
}

// Skipped is the number of replayed records whose kind is unknown.
func (m *Machine) Skipped() int { return m.skipped }
