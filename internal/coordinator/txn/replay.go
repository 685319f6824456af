package txn

import (
	"maps"
	"slices"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
)

// Replay applies one committed record, in log order, before Loaded is called. The state of an id depends only on
// the id's last record, so every compaction of the log gives the same state. A key of an unknown type is skipped
// and counted. A damaged record, or a value that this version cannot read, returns a *CorruptionError, because
// continuing with an older value could undo a commit. Replay does not retain the record's bytes.
func (m *Machine) Replay(r effect.Stored) error {
	invariant.Check(!m.loaded, "txn: replay after Loaded")
	if r.Kind == effect.Gap {
		m.recovered = true
		for _, e := range m.entries { // the gap may have held a newer record of any transactional id
			e.markPossiblyStale()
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
		e.markPossiblyStale()
	case r.LeaderEpoch < m.settings.RecoveredAt:
		// No record is known to be lost, so the transaction can end normally. The producer id is still retired,
		// because the lost brokers may have handed out later epochs.
		e.trust = max(e.trust, outdated)
	}
	m.entries[id] = e
	return nil
}

// markPossiblyStale marks a transactional id whose later records may have been lost. An open transaction becomes in
// doubt. A stored decision remains valid, and its markers are safe to send if they bump the epoch. Markers that
// keep the epoch could end a later transaction that the log has lost, so that case is in doubt too.
func (e *entry) markPossiblyStale() {
	e.unwritten = true
	e.trust = outdated
	if e.state == Ongoing || e.state.Ending() && e.markerEpoch == e.txn.Epoch {
		e.trust = inDoubt
	}
	// In transaction version 1, lost transactions may have used the same epoch, unless the epoch had already been
	// bumped.
	if e.txn.Version == 1 && e.producer == e.txn.Producer {
		e.sole = false
	}
	if e.last.of == e.producer {
		e.last = noLastAction
	}
}

// Loaded ends the replay, and resends the markers of decided transactions. An open transaction gets its whole
// timeout again, so that the clocks of two brokers are never compared and the time without a coordinator does not
// count against the producer.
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
			// The connection on which the transaction began is unknown, so treat all connections from before the
			// load as old.
			e.connection = m.settings.FirstConnection
		case e.state.Ending():
			o.sendMarkers(e, true)
		case e.unwritten:
			e.deadline = now
		default:
			o.scheduleExpiry(e)
		}
		o.schedule(e)
	}
	return o.finish()
}

// Skipped returns the number of records that Replay skipped because their type is unknown.
func (m *Machine) Skipped() int { return m.skipped }
