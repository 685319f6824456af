package controller

import (
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// NoteRanges stores what is known of a loss with the mirrors. What is stored already stays as it is.
type NoteRanges struct {
	Ranges []PartitionRange
}

// SettleRanges says that an operator has accepted offsets, that their records are saved, or that the source has lost them.
type SettleRanges struct {
	Ranges []PartitionRange
	State  meta.RangeState
}

// NoteSaving stores from which offset on a partition is about to get saved records.
type NoteSaving struct {
	ID   kafka.TopicIDPartition
	From kafka.Offset
}

// PartitionRange is the source's offsets [From, To) of a partition.
type PartitionRange struct {
	ID       kafka.TopicIDPartition
	Cause    meta.RangeCause
	From, To kafka.Offset
	// Recreated is the id of the source's topic, where a range of meta.RangeRecreated is noted or saved.
	Recreated kafka.TopicID
	// IsRewound notes offsets that the source has lost, and Witness is the last record of a late range that is saved.
	// In NoteRanges, a Witness replaces the stored one.
	IsRewound bool
	Witness   meta.Witness
	Doubted   kafka.Offset // of a range that becomes rewound; see meta.LossRanges
}

// RangesAtOnce is how many ranges fit into one command.
const RangesAtOnce = 10_000

const theRanges = "a stored range"

func (r PartitionRange) in(state meta.RangeState, at kafka.Timestamp) meta.LossRange {
	return meta.LossRange{Cause: r.Cause, State: state, From: r.From, To: r.To, At: at}
}

// changeRanges emits the partitions for which change gives other ranges. Topics that are gone are left out.
func (d *decision) changeRanges(ranges []PartitionRange, change func(meta.LossRanges, PartitionRange) meta.LossRanges) error {
	if err := d.needLevel(meta.LevelCutover, theRanges); err != nil {
		return err
	}
	var order []kafka.TopicIDPartition
	changed := map[kafka.TopicIDPartition]meta.LossRanges{}
	for _, r := range ranges {
		if !r.Cause.IsValid() || r.From < 0 || r.ID.Partition < 0 {
			return refuse(kafka.ErrInvalidRequest, "offsets %d to %d of partition %d are no range of a mirror", r.From, r.To,
				r.ID.Partition)
		}
		t := d.image.TopicByID(r.ID.TopicID)
		if t == nil || t.Mirror == nil {
			continue
		}
		before, seen := changed[r.ID]
		if !seen {
			before, order = t.LossRangesOf(r.ID.Partition), append(order, r.ID)
		}
		changed[r.ID] = change(before, r)
	}
	for _, id := range order {
		before, after := d.image.TopicByID(id.TopicID).LossRangesOf(id.Partition), changed[id]
		if before.SavingFrom != after.SavingFrom || before.Recreated != after.Recreated || before.Witness != after.Witness ||
			!slices.Equal(before.List, after.List) {
			d.emit(&after)
		}
	}
	return nil
}

func (c NoteRanges) decide(d *decision) (Reply, error) {
	return Reply{}, d.changeRanges(c.Ranges, func(l meta.LossRanges, r PartitionRange) meta.LossRanges {
		if r.Cause == meta.RangeRecreated {
			l = l.InTopic(r.Recreated)
		}
		if r.Witness.End > 0 && r.Recreated == l.Recreated {
			l.Witness = r.Witness
		}
		if r.Cause == meta.RangeLate && d.image.TopicByID(r.ID.TopicID).Mirror.IsClosed() { // the look began before it was closed
			return l
		}
		if r.IsRewound {
			return l.With(r.in(meta.RangeRewound, d.in.Now))
		}
		return l.With(r.in(meta.RangeOpen, d.in.Now))
	})
}

func (c SettleRanges) decide(d *decision) (Reply, error) {
	if c.State == meta.RangeOpen || c.State > meta.RangeRewound {
		return Reply{}, refuse(kafka.ErrInvalidRequest, "a range cannot get the state %d", c.State)
	}
	return Reply{}, d.changeRanges(c.Ranges, func(l meta.LossRanges, r PartitionRange) meta.LossRanges {
		after := l.Settled(r.in(c.State, 0))
		switch {
		case slices.Equal(l.List, after.List): // a repeated command must not end a later saving
		case c.State == meta.RangeSaved && r.Cause == meta.RangeRecreated && r.Recreated != l.Recreated: // it has outlasted its topic
			return l
		case c.State == meta.RangeSaved:
			if after.SavingFrom = kafka.NoOffset; r.Cause == meta.RangeLate && r.Witness.End > l.Witness.End {
				after.Witness = r.Witness
			}
		case c.State == meta.RangeRewound:
			after.Doubted = max(after.Doubted, r.Doubted)
			return after.Rewound()
		}
		return after
	})
}

func (c NoteSaving) decide(d *decision) (Reply, error) {
	if c.From < 0 {
		return Reply{}, refuse(kafka.ErrInvalidRequest, "%d is no offset", c.From)
	}
	return Reply{}, d.changeRanges([]PartitionRange{{ID: c.ID, Cause: meta.RangeLate}},
		func(l meta.LossRanges, _ PartitionRange) meta.LossRanges {
			if l.SavingFrom == kafka.NoOffset {
				l.SavingFrom = c.From
			}
			return l
		})
}

// noteEarlier stores where the source's partitions start, so that whatever is skipped beyond that counts as lost.
func (d *decision) noteEarlier(id kafka.TopicID, starts []kafka.Offset) {
	for i, start := range starts {
		l := meta.LossRanges{ID: kafka.TopicIDPartition{TopicID: id, Partition: kafka.PartitionIndex(i)}, SavingFrom: kafka.NoOffset}
		if start > 0 && d.image.FeatureLevel() >= meta.LevelCutover {
			d.emit(new(l.With(meta.LossRange{Cause: meta.RangeEarlier, State: meta.RangeAccepted, To: start, At: d.in.Now})))
		}
	}
}

// noteUncopied stores what the source was known to have at a forced promotion. The operator has accepted that by forcing it.
func (d *decision) noteUncopied(t *meta.Topic, asked PromotedTopic) {
	for i, end := range asked.SourceEnds[:min(len(asked.SourceEnds), len(asked.Ends), len(t.Partitions))] {
		if from := asked.Ends[i]; from != kafka.NoOffset && from < end && d.image.FeatureLevel() >= meta.LevelCutover {
			r := meta.LossRange{Cause: meta.RangeUncopied, State: meta.RangeAccepted, From: from, To: end, At: d.in.Now}
			d.emit(new(t.LossRangesOf(kafka.PartitionIndex(i)).With(r)))
		}
	}
}

// checkAccepted refuses a promotion that would hand unchecked records to retention.
func checkAccepted(t *meta.Topic) *Error {
	for l := range t.AllLossRanges() {
		if _, open := l.FirstOpen(meta.RangeUnchecked); open {
			return refuse(kafka.ErrPolicyViolation, "partition %d of topic %s keeps records that could not be checked; see `%s`",
				l.ID.Partition, t.Name, shell.Holdfast("mirror losses", t.Mirror.Link))
		}
	}
	return nil
}

// ledgerCauses has the causes of ranges that get an entry of their own. A forced promotion has one already.
var ledgerCauses = map[meta.RangeCause]meta.Cause{meta.RangeSkipped: meta.MirrorSkipped, meta.RangeUnchecked: meta.MirrorUnchecked,
	meta.RangeTombstones: meta.MirrorTombstones, meta.RangeLate: meta.MirrorLate, meta.RangeRecreated: meta.MirrorLate,
	meta.RangeUncertain: meta.MirrorLate}

// rangeIncidents lists one incident for each link and cause that the ledger has none for. One for each range would flush it.
func (d *decision) rangeIncidents() (list []meta.Incident) {
	for _, record := range d.records {
		l, is := record.(*meta.LossRanges)
		if !is || d.image.TopicByID(l.ID.TopicID) == nil {
			continue
		}
		t := d.image.TopicByID(l.ID.TopicID)
		reason := fmt.Sprintf("`%s` lists all ranges, also later ones", shell.Holdfast("mirror losses", t.Mirror.Link))
		for _, r := range l.List {
			cause := ledgerCauses[r.Cause]
			if cause == 0 || r.State != meta.RangeOpen || len(t.LossRangesOf(l.ID.Partition).Uncovered(r)) == 0 {
				continue
			}
			at := slices.IndexFunc(list, func(x meta.Incident) bool { return x.Cause == cause && x.Reason == reason })
			if at < 0 {
				at, list = len(list), append(list, meta.Incident{Cause: cause, Statement: meta.Statement{Reason: reason}})
			}
			list[at].Add(meta.Range{Topic: t.Name, Partition: l.ID.Partition, From: r.From, To: r.To})
		}
	}
	return slices.DeleteFunc(list, func(x meta.Incident) bool {
		isAlike := func(old *meta.Incident) bool { return old.Cause == x.Cause && old.Reason == x.Reason }
		return slices.ContainsFunc(d.image.Losses(), isAlike)
	})
}
