package mirror

import (
	"context"
	"slices"
	"strconv"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/convert"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
)

func storesRanges(image *meta.Image) bool { return image.FeatureLevel() >= meta.LevelCutover }

// unstored leaves those of some ranges that the metadata does not tell of yet.
func unstored(image *meta.Image, ranges []controller.PartitionRange) []controller.PartitionRange {
	return slices.DeleteFunc(ranges, func(r controller.PartitionRange) bool {
		t := image.TopicByID(r.ID.TopicID)
		return t == nil || !storesRanges(image) ||
			len(t.LossRangesOf(r.ID.Partition).Uncovered(meta.LossRange{Cause: r.Cause, From: r.From, To: r.To})) == 0
	})
}

func (s *Service) storeRanges(ctx context.Context, ranges []controller.PartitionRange) error {
	for some := range slices.Chunk(unstored(s.o.Quorum.Image(), ranges), controller.RangesAtOnce) {
		if _, err := s.submit(ctx, controller.NoteRanges{Ranges: some}); err != nil {
			return source.Errorf(source.Refused, "store what is known of a loss: %v", err)
		}
	}
	return nil
}

// toStore is what an answer has shown of a loss. That is stored before the copy goes on: afterwards nothing shows it.
func (c *copier) toStore(r *replica, o convert.Outcome) []controller.PartitionRange {
	if o.Skipped.IsEmpty() && o.Unchecked.IsEmpty() || meta.IsRestoreLink(c.name) || c.s.o.Faults.Plants(c.s.o.Faults.ForgetsRanges) {
		return nil
	}
	image := c.s.o.Quorum.Image()
	if t := image.TopicByID(r.id.TopicID); o.IsFirst && t != nil && t.Mirror.Since == 0 { // nobody has stored where its source began
		return nil
	}
	return unstored(image, []controller.PartitionRange{
		{ID: r.id, Cause: meta.RangeSkipped, From: o.Skipped.From, To: o.Skipped.To},
		{ID: r.id, Cause: meta.RangeUnchecked, From: o.Unchecked.From, To: o.Unchecked.To},
	})
}

// keptFrom is the first offset that a partition keeps until an operator accepts that it is unchecked.
func keptFrom(t *meta.Topic, index kafka.PartitionIndex) (_ kafka.Offset, keeps bool) {
	r, keeps := t.LossRangesOf(index).FirstOpen(meta.RangeUnchecked)
	return r.From, keeps
}

// noteTombstones comes before the end of a round, which would close the window in which the source may have removed some.
func (k *keeper) noteTombstones(ctx context.Context, from Source, l meta.Link) error {
	image, now := k.s.o.Quorum.Image(), k.s.o.Broker.Confirmer().Stamp()
	exposed := slices.DeleteFunc(mirrorsOf(image, l.Name), func(t *meta.Topic) bool {
		since := max(l.RoundAt, t.Mirror.Since)
		if l.RoundAt == 0 {
			since = max(since, l.Since)
		}
		kept, err := strconv.ParseInt(t.Configs["delete.retention.ms"], 10, 64)
		return since == 0 || !isCompacted(t) || err != nil || !mirrorcall.OutlastsTombstones(time.Duration(now-since)*time.Millisecond,
			kept)
	})
	if len(exposed) == 0 || !storesRanges(image) {
		return nil
	}
	counts := map[string]int{}
	for _, t := range exposed {
		counts[t.Name] = len(t.Partitions)
	}
	asked, cancel := k.s.within(ctx)
	defer cancel()
	ends, err := from.Offsets(asked, source.End, counts)
	if err != nil {
		return err
	}
	progress, _ := k.s.Progress(ctx, image, l.Name)
	var ranges []controller.PartitionRange
	for _, t := range exposed {
		for _, p := range t.Partitions {
			id := kafka.TopicIDPartition{TopicID: t.ID, Partition: p.Index}
			end := ends.Of(t.Name, p.Index)
			if end == kafka.NoOffset { // it has no leader there, or is gone: the next offset stands for those that may come
				end = progress[id].End + 1
			}
			ranges = append(ranges, controller.PartitionRange{ID: id, Cause: meta.RangeTombstones, To: end})
		}
	}
	return k.s.storeRanges(ctx, ranges)
}

// lossesOf lists the stored ranges of a topic that are losses, or may be.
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

// unlinkedLosses are those of the topics that have outlived their links.
func unlinkedLosses(image *meta.Image) (list []mirrorcall.Loss) {
	for t := range image.TopicsOf("") {
		if t.Deleted == nil {
			list = append(list, lossesOf(t)...)
		}
	}
	return list
}
