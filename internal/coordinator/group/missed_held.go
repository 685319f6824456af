package group

import (
	"maps"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// A transaction's commit is acknowledged before its marker reaches the group's coordinator. Kafka Streams then
// deletes the records that it has read, so the deletion can be reported while the group's offset is still pending.
// The gap is then held: it is neither shown nor counted until the pending offset ends. A commit removes the part of
// the gap below that offset, and whatever remains becomes an ordinary gap.
//
// The log stores a held gap like an ordinary one, so that no change of coordinator can lose it. The gap has the
// timestamp of its pending offset, by which a replay recognizes it.

// heldGap is a gap that waits for the end of a transaction. A group has at most one in each partition, and only
// while it has a pending offset there.
type heldGap struct {
	gap
	producer kafka.ProducerID
	// readTo is the offset that was pending when the deletion was reported. A later offset of the same transaction
	// proves nothing, because the consumer may have jumped over the deleted records.
	readTo kafka.Offset
}

// pendingIn returns the group's pending offsets for a partition, in log order.
func (g *group) pendingIn(id kafka.TopicIDPartition) []pendingOffset {
	key, found := g.find(id.TopicID, id.Partition)
	if !found {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(g.offsets[key.Topic].pendingAt(key.Partition)),
		func(p pendingOffset) bool { return p.topicID != id.TopicID })
}

// hold reports whether the new gap x must wait for one of the partition's pending offsets, and if so keeps it. A gap
// that is already held in the partition is extended.
func (s *missed) hold(k missedKey, x gap, pending []pendingOffset) bool {
	if !x.cause.RaisesStart() {
		return false
	}
	if h, isHeld := s.held[k][x.partition]; isHeld {
		h.to = max(h.to, x.to)
		s.held[k][x.partition], s.unsaved[k] = h, struct{}{}
		return true
	}
	for _, p := range slices.Backward(pending) {
		if p.offset > x.from {
			x.at, x.skippedTo = p.at, kafka.NoOffset
			s.setHeld(k, x, p)
			s.unsaved[k] = struct{}{}
			return true
		}
	}
	return false
}

func (s *missed) setHeld(k missedKey, x gap, p pendingOffset) {
	if s.held[k] == nil {
		s.held[k] = map[kafka.PartitionIndex]heldGap{}
	}
	s.held[k][x.partition] = heldGap{gap: x, producer: p.producer.ID, readTo: p.offset}
}

// release ends the wait of the gap that is held in partition p, if there is one. The offsets below `committed` are
// dropped from the gap as far as the group had read them, and the rest is recorded.
func (s *missed) release(k missedKey, p kafka.PartitionIndex, committed kafka.Offset) {
	h, isHeld := s.held[k][p]
	if !isHeld {
		return
	}
	if delete(s.held[k], p); len(s.held[k]) == 0 {
		delete(s.held, k)
	}
	s.unsaved[k] = struct{}{}
	if h.from = max(h.from, min(committed, h.readTo), s.get(k).counted(p)); h.from < h.to {
		s.add(k, h.gap, h.from, missedRoomInUse)
	}
}

// endPending releases the gap that waits for the pending offset p, if there is one.
func (s *missed) endPending(group string, partition kafka.PartitionIndex, p pendingOffset, isCommitted bool) {
	k := missedKey{group, p.topicID}
	if h, isHeld := s.held[k][partition]; !isHeld || h.producer != p.producer.ID {
		return
	}
	if !isCommitted {
		p.offset = kafka.NoOffset
	}
	s.release(k, partition, p.offset)
}

// stored returns the history to write to the log for the key k: its gaps, followed by the held ones.
func (s *missed) stored(k missedKey) *gapHistory {
	if len(s.held[k]) == 0 {
		return s.get(k)
	}
	all := &gapHistory{}
	if h := s.get(k); h != nil {
		all.total, all.gaps = h.total, slices.Clone(h.gaps)
	}
	for _, p := range slices.Sorted(maps.Keys(s.held[k])) {
		x := s.held[k][p].gap
		all.total, all.gaps = all.total+int64(x.to-x.from), append(all.gaps, x)
	}
	all.gaps = all.gaps[max(0, len(all.gaps)-gapsKept):]
	return all
}

// restoreMissed is the inverse of missed.stored. It replaces all gaps of the key k with those of a replayed record.
// h is nil for a tombstone.
func (m *Machine) restoreMissed(k missedKey, h *gapHistory) {
	delete(m.missed.held, k)
	delete(m.missed.unsaved, k)
	if g := m.groups[k.group]; g != nil && h != nil {
		for i, x := range slices.Backward(h.gaps) {
			pending := g.pendingIn(kafka.TopicIDPartition{TopicID: k.topic, Partition: x.partition})
			at := slices.IndexFunc(pending, func(p pendingOffset) bool { return p.at == x.at })
			_, isTaken := m.missed.held[k][x.partition]
			// The total may include gaps that are not listed, and a history needs one gap to keep that total.
			isNeeded := len(h.gaps) == 1 && h.total > int64(x.to-x.from)
			if at >= 0 && x.isOpen() && x.cause.RaisesStart() && !isTaken && !isNeeded {
				m.missed.setHeld(k, x, pending[at])
				h.total, h.gaps = h.total-int64(x.to-x.from), slices.Delete(h.gaps, i, i+1)
			}
		}
		if len(h.gaps) == 0 {
			h = nil
		}
	}
	m.missed.set(k, h)
}
