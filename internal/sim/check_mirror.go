package sim

import (
	"slices"

	"holdfast/internal/protocol/kafka"
)

// isCopy reports whether a batch of the topic is one of its link: no client of a world writes without a producer id.
func (x span) isCopy() bool { return x.producer == kafka.NoProducerID }

// mirrors: what a mirror commits is one history of its source, at the same offsets. No committed record is left out that the
// source still has.
func (c *checker) mirrors(r *replica, h *history, x span) {
	m := c.w.mirroring
	earlier := h.spans[:len(h.spans)-1]
	switch {
	case m == nil:
		c.w.find("%s commits %s, which nobody has sent there", r, x)
	case slices.ContainsFunc(earlier, func(own span) bool { return !own.isCopy() }):
		c.w.find("%s commits the copy %s behind a record of its own", r, x)
	}
	s, at := m.sources[r.id.Partition], int64(0) // a filler keeps no segment
	if x.count > 0 {
		b := s.all[sourceKey{x.base, x.crc}]
		if b == nil {
			c.w.find("%s commits %s, which the source has never had there", r, x)
		}
		c.followsInSource(r, earlier, b, s.start)
		c.w.count(copiedBatches)
		at = b.at
	}
	c.retention.of(r.id).book.Add("", at, int64(len(c.written[x])))
}

// followsInSource: the last records in front of a batch are those that were in front of it at the source.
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

// ownsOffset: a client's batch lies in a promoted topic, behind the ends of the promotion.
func (c *checker) ownsOffset(r *replica, x span) {
	t := c.newest.TopicByID(r.id.TopicID)
	if t != nil && (t.Mirror.IsCopying() || x.base < t.Mirror.FirstOwn(r.id.Partition)) {
		c.w.find("%s commits %s, and that offset belongs to the source: %+v", r, x, *t.Mirror)
	}
}

// pastFillers is the first offset from one on that is in no filler of a mirror. A reply may leave those out.
func (h *history) pastFillers(at kafka.Offset) kafka.Offset {
	for x, ok := h.at(at); ok && x.isCopy() && x.count == 0; x, ok = h.at(at) {
		at = x.end
	}
	return at
}
