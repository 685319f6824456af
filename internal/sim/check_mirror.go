package sim

import (
	"slices"

	"holdfast/internal/protocol/kafka"
)

// isCopy reports whether the batch was copied by the mirror. Only copied batches lack a producer ID, because every
// simulated client writes with one.
func (x span) isCopy() bool { return x.producer == kafka.NoProducerID }

// checkMirrored verifies a batch that a mirror has committed. The mirror's log must match one history of the
// source, at the same offsets, and must not omit a committed record that the source still has.
func (c *checker) checkMirrored(r *replica, h *history, x span) {
	m := c.w.mirroring
	earlier := h.spans[:len(h.spans)-1]
	switch {
	case m == nil:
		c.w.find("%s commits %s, which nobody has sent there", r, x)
	case slices.ContainsFunc(earlier, func(own span) bool { return !own.isCopy() }):
		c.w.find("%s commits the copy %s behind a record of its own", r, x)
	}
	// A filler batch gets time 0, so that it does not keep its segment from expiring.
	s, at := m.sources[r.id.Partition], int64(0)
	if x.count > 0 {
		b := s.all[sourceKey{x.base, x.crc}]
		if b == nil {
			c.w.find("%s commits %s, which the source has never had there", r, x)
		}
		c.followsInSource(r, earlier, b, s.start)
		c.w.count(copiedBatches)
		at = b.at
	}
	c.retention.of(r.id).writes.Add("", at, int64(len(c.written[x])))
}

// followsInSource checks that the batch preceding b in the mirror is the batch that preceded b in the source,
// unless the source has deleted that batch.
func (c *checker) followsInSource(r *replica, earlier []span, b *sourceBatch, start kafka.Offset) {
	s := c.w.mirroring.sources[r.id.Partition]
	var last *sourceBatch
	for _, x := range earlier {
		if x.count > 0 {
			last = s.all[sourceKey{x.base, x.crc}]
		}
	}
	if last != b.before && (b.before == nil || b.before.End() > start) {
		c.w.find("MIXED: %s commits the source's batch at %d, and has not what the source had in front of it", r, b.BaseOffset)
	}
}

// checkOwnOffset checks that a client's batch is written to a mirror topic only after promotion, and at an offset
// after all mirrored records.
func (c *checker) checkOwnOffset(r *replica, x span) {
	t := c.newest.TopicByID(r.id.TopicID)
	if t != nil && (t.Mirror.IsCopying() || x.base < t.Mirror.FirstOwn(r.id.Partition)) {
		c.w.find("%s commits %s, and that offset belongs to the source: %+v", r, x, *t.Mirror)
	}
}

// pastFillers returns the first offset, at or after `at`, that is not inside one of a mirror's empty filler
// batches. A fetch response may omit such batches.
func (h *history) pastFillers(at kafka.Offset) kafka.Offset {
	for x, ok := h.at(at); ok && x.isCopy() && x.count == 0; x, ok = h.at(at) {
		at = x.end
	}
	return at
}
