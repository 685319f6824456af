package mirrorsvc

import (
	"cmp"
	"context"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

// unstored returns the loss ranges that the metadata does not fully cover yet.
func unstored(image *meta.Image, ranges []controller.PartitionRange) []controller.PartitionRange {
	return slices.DeleteFunc(ranges, func(r controller.PartitionRange) bool {
		t := image.TopicByID(r.ID.TopicID)
		if t == nil {
			return true
		}
		stored := t.LossRangesOf(r.ID.Partition)
		if r.Cause == meta.RangeRecreated {
			stored = stored.InTopic(r.Recreated)
		}
		return len(stored.Uncovered(meta.LossRange{Cause: r.Cause, From: r.From, To: r.To})) == 0
	})
}

func (s *Service) storeRanges(ctx context.Context, ranges []controller.PartitionRange) error {
	for some := range slices.Chunk(unstored(s.o.Quorum.Image(), ranges), controller.RangesAtOnce) {
		if _, err := s.submit(ctx, controller.NoteRanges{Ranges: some}); err != nil {
			return mirrorsource.Errorf(mirrorsource.Refused, "store what is known of a loss: %v", err)
		}
	}
	return nil
}

// toStore returns the loss ranges that a fetch response has revealed and that the metadata lacks. They must be
// stored before copying continues, because the evidence is gone afterwards. `next` is the copy state after that
// response.
func (c *copier) toStore(r *replica, o mirror.Outcome, next *mirror.CopyState) []controller.PartitionRange {
	resumes := r.copyState.IsChecking() && !next.IsChecking()
	isPlain := o.Skipped.IsEmpty() && o.Unmet.IsEmpty() && !resumes
	if isPlain || meta.IsRestoreLink(c.name) || c.s.o.Faults.Plants(c.s.o.Faults.ForgetsRanges) {
		return nil
	}
	image := c.s.o.Quorum.Image()
	t := image.TopicByID(r.id.TopicID)
	// The source's log start offset at the mirror's creation was not stored, so offsets before the first copied
	// record do not count as lost.
	if t == nil || o.IsFirst && t.Mirror.Since == 0 {
		return nil
	}
	ranges := []controller.PartitionRange{
		{ID: r.id, Cause: meta.RangeSkipped, From: o.Skipped.From, To: o.Skipped.To},
		{ID: r.id, Cause: meta.RangeUnchecked, From: o.Unchecked.From, To: o.Unchecked.To},
		{ID: r.id, Cause: meta.RangeUncertain, From: o.Unmet.From, To: o.Unmet.To},
	}
	kept, compacts := mirrorcall.TombstonesKept(t.Configs)
	if end := next.SourceOffsets().End; resumes && compacts && r.tail.Last != kafka.NoOffset && end > r.tail.End && c.timeSinceCopied(r,
		t).Milliseconds() > kept {
		ranges = append(ranges, controller.PartitionRange{ID: r.id, Cause: meta.RangeTombstones, To: end})
	}
	return unstored(image, ranges)
}

// timeSinceCopied returns how long ago the partition last got a fetch response while copying. A new leader has no
// such time, and uses the start of the link's last round instead.
func (c *copier) timeSinceCopied(r *replica, t *meta.Topic) time.Duration {
	if heard := r.lastFetchAt.Load(); heard > 0 {
		return c.s.o.Clock.Since(c.began) - time.Duration(heard)
	}
	return age(max(c.link().RoundAt, t.Mirror.Since), c.s.o.Broker.Confirmer().Stamp())
}

// keptFrom returns the first offset of the partition's open unchecked range, whose records could not be compared
// with the source. The partition keeps all records from there on until an operator accepts the range.
func keptFrom(t *meta.Topic, index kafka.PartitionIndex) (_ kafka.Offset, keeps bool) {
	r, keeps := t.LossRangesOf(index).FirstOpen(meta.RangeUnchecked)
	return r.From, keeps
}

// noteTombstones stores loss ranges for the compacted mirrors that lagged for longer than delete.retention.ms,
// because the source may have removed tombstones that were never copied. It must run before a round ends, which
// resets the measured lag.
func (k *linkController) noteTombstones(ctx context.Context, from Source, l meta.Link) error {
	image, now := k.s.o.Quorum.Image(), k.s.o.Broker.Confirmer().Stamp()
	exposed := slices.DeleteFunc(mirrorsOf(image, l.Name), func(t *meta.Topic) bool {
		since := max(l.RoundAt, t.Mirror.Since)
		if l.RoundAt == 0 {
			since = max(since, l.Since)
		}
		kept, compacts := mirrorcall.TombstonesKept(t.Configs)
		// This is the controller's first check, so the leaders may have been down too. They would then measure
		// their lag from the round that is about to end.
		wasDown := l.RoundAt != 0 && !k.hasNotedTombstones
		isExposed := mirrorcall.OutlastsTombstones(age(since, now), kept) || wasDown && age(since, now).Milliseconds() > kept
		return since == 0 || !compacts || !isExposed
	})
	if len(exposed) > 0 {
		if err := k.storeTombstones(ctx, from, l, exposed); err != nil {
			return err
		}
	}
	k.hasNotedTombstones = true
	return nil
}

// storeTombstones stores, for each partition of the exposed topics, a range in which tombstones may have been
// missed. It fails if neither the source nor a local leader reports a partition's end offset. The round then does
// not end, and the next round tries again.
func (k *linkController) storeTombstones(ctx context.Context, from Source, l meta.Link, exposed []*meta.Topic) error {
	counts := map[string]int{}
	for _, t := range exposed {
		counts[t.Name] = len(t.Partitions)
	}
	asked, cancel := k.s.withTimeout(ctx)
	defer cancel()
	ends, err := from.Offsets(asked, mirrorsource.End, counts)
	if err != nil {
		return err
	}
	progress, _ := k.s.Progress(ctx, k.s.o.Quorum.Image(), l.Name)
	var ranges []controller.PartitionRange
	var untold error
	for _, t := range exposed {
		for _, p := range t.Partitions {
			id := kafka.TopicIDPartition{TopicID: t.ID, Partition: p.Index}
			end := ends.Of(t.Name, p.Index)
			switch here, isTold := progress[id]; {
			case end != kafka.NoOffset:
			// The source partition has no leader or is gone. One offset past the local end stands for the records
			// that may still arrive.
			case isTold && here.End != kafka.NoOffset:
				end = here.End + 1
			default:
				untold = mirrorsource.Errorf(mirrorsource.NoLeader,
					"%s may have missed tombstones, and neither the source nor a leader here tells "+
						"its end", kafka.TopicPartition{Topic: t.Name, Partition: p.Index})
				continue
			}
			ranges = append(ranges, controller.PartitionRange{ID: id, Cause: meta.RangeTombstones, To: end})
		}
	}
	return cmp.Or(k.s.storeRanges(ctx, ranges), untold)
}

// lossesOf returns the stored offset ranges of a topic that are lost or may be lost.
func lossesOf(t *meta.Topic) (list []mirrorcall.Loss) {
	for l := range t.AllLossRanges() {
		for _, r := range l.List {
			if r.Cause != meta.RangeEarlier {
				list = append(list, mirrorcall.Loss{Topic: t.Name, ID: t.ID, Partition: l.ID.Partition, From: r.From, To: r.To, At: r.At,
					Cause: mirrorcall.LossCause(r.Cause.String()), State: mirrorcall.LossState(r.State.String()), Offsets: r.Offsets})
			}
		}
	}
	return list
}

func rangeOf(x mirrorcall.Loss) controller.PartitionRange {
	r := controller.PartitionRange{ID: kafka.TopicIDPartition{TopicID: x.ID, Partition: x.Partition}, From: x.From, To: x.To}
	for cause := meta.RangeEarlier; cause.IsValid(); cause++ {
		if cause.String() == string(x.Cause) {
			r.Cause = cause
		}
	}
	return r
}

func acceptance(list []mirrorcall.Loss) controller.SettleRanges {
	command := controller.SettleRanges{State: meta.RangeAccepted}
	for _, x := range list {
		command.Ranges = append(command.Ranges, rangeOf(x))
	}
	return command
}

// unlinkedLosses returns the loss ranges of the topics whose links have been removed.
func unlinkedLosses(image *meta.Image) (list []mirrorcall.Loss) {
	for t := range image.TopicsOf("") {
		if t.Deleted == nil {
			list = append(list, lossesOf(t)...)
		}
	}
	return list
}
