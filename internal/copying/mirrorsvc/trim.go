package mirrorsvc

import (
	"context"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/broker"
)

// trim advances the log start offsets of the mirror partitions to those of the source. Only partitions that have
// passed their divergence check are trimmed.
func (c *copier) trim(ctx context.Context) {
	image, starts := c.s.o.Quorum.Image(), map[*replica]kafka.Offset{}
	for _, r := range c.all() {
		s, here := r.view.Load(), r.p.Offsets().LogStart
		isChecked := s.state == mirrorcall.Copying || c.s.o.Faults.Plants(c.s.o.Faults.TrimsUnchecked)
		if start := s.copyState.SourceOffsets().Start; isChecked && belowKept(image, r, start) > here {
			starts[r] = start
		} else if r.crowded.Load() {
			// The flag stays set until the sync rounds have copied the committed offsets that match the early trim.
			r.crowded.Store(r.trim.Allowed(here, c.link().Rounds) < here)
		}
	}
	if len(starts) == 0 {
		return
	}
	err := c.s.o.Broker.TrimMirrors(ctx, func() []broker.MirrorTrim { return c.allowed(starts) })
	if err != nil && ctx.Err() == nil {
		c.s.o.Log.Debug("mirrors keep what their source has deleted until the next look", "link", c.name, "error", err)
	}
}

// belowKept caps a new log start offset at the partition's first unchecked record. Records that could not be
// compared with the source are kept even if the disk is full.
func belowKept(image *meta.Image, r *replica, start kafka.Offset) kafka.Offset {
	if t := image.TopicByID(r.id.TopicID); t != nil {
		if from, keeps := keptFrom(t, r.id.Partition); keeps {
			return min(start, from)
		}
	}
	return start
}

// allowed returns the trims that may be applied now, given the source's log start offsets in `starts`. It reads the
// metadata again, because the metadata must be newer than those offsets.
func (c *copier) allowed(starts map[*replica]kafka.Offset) (trims []broker.MirrorTrim) {
	image := c.s.o.Quorum.Image()
	l, crowded := image.Link(c.name), !c.s.o.Broker.Fills.AllHaveRoom()
	for r, start := range starts {
		t := image.TopicByID(r.id.TopicID)
		if l == nil || t == nil {
			continue
		}
		allowed := r.trim.Allowed(start, l.Rounds)
		if c.s.o.Faults.Plants(c.s.o.Faults.TrimsAhead) {
			allowed = start
		}
		if t.Mirror.IsStandby() && !crowded {
			start = allowed
		} else if t.Mirror.IsStandby() &&
			// Trim before the committed offsets have been copied, because a full disk would keep every sync round from finishing.
			allowed < start {
			r.crowded.Store(true)
		}
		if start = belowKept(image, r, start); start > r.p.Offsets().LogStart {
			trims = append(trims, broker.MirrorTrim{Partition: r.p, Epoch: r.epoch, Before: start})
		}
	}
	return trims
}
