package controller

import (
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// NoteRanges is the command that records offset ranges in which mirror partitions lack or may lack source records.
// Ranges that are already stored stay unchanged.
type NoteRanges struct {
	Ranges []PartitionRange `json:"Ranges"`
}

// SettleRanges is the command that changes the state of a mirror's loss ranges: an operator accepted the loss, the
// records were saved, or the source has lost them.
type SettleRanges struct {
	Ranges []PartitionRange `json:"Ranges"`
	State  meta.RangeState  `json:"State"`
}

// NoteSaving is the command that records the local offset from which a partition is about to receive records
// salvaged from the source cluster.
type NoteSaving struct {
	ID   kafka.TopicIDPartition `json:"ID"`
	From kafka.Offset           `json:"From"`
}

// PartitionRange is the offset range [From, To) of one mirrored partition, in the source cluster's offsets.
type PartitionRange struct {
	ID    kafka.TopicIDPartition `json:"ID"`
	Cause meta.RangeCause        `json:"Cause"`
	From  kafka.Offset           `json:"From"`
	To    kafka.Offset           `json:"To"`
	// Recreated is the id of the source's recreated topic. It is set when a meta.RangeRecreated range is recorded
	// or saved.
	Recreated kafka.TopicID `json:"Recreated"`
	// IsRewound marks offsets that the source cluster has lost. Sentinel is the last saved record of a
	// meta.RangeLate range; in NoteRanges it replaces the stored sentinel record.
	IsRewound bool                `json:"IsRewound"`
	Sentinel  meta.SentinelRecord `json:"Witness"`
	// UnverifiedBelow applies to a range that becomes rewound; see meta.LossRanges.UnverifiedBelow.
	UnverifiedBelow kafka.Offset `json:"Doubted"`
}

// RangesAtOnce is the maximum number of ranges in one command.
const RangesAtOnce = 10_000

func (r PartitionRange) in(state meta.RangeState, at kafka.Timestamp) meta.LossRange {
	return meta.LossRange{Cause: r.Cause, State: state, From: r.From, To: r.To, At: at}
}

// changeRanges applies `change` to each range's partition and emits a record for every partition whose loss ranges
// changed. It skips topics that no longer exist.
func (d *decision) changeRanges(ranges []PartitionRange, change func(meta.LossRanges, PartitionRange) meta.LossRanges) error {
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
		if before.SavingFrom != after.SavingFrom || before.Recreated != after.Recreated || before.Sentinel != after.Sentinel ||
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
		if r.Sentinel.End > 0 && r.Recreated == l.Recreated {
			l.Sentinel = r.Sentinel
		}
		// The check that found this range began before the topic was closed for failback.
		if r.Cause == meta.RangeLate && d.image.TopicByID(r.ID.TopicID).Mirror.IsClosed() {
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
		// Nothing changed. A retried command must not reset SavingFrom of a later salvage.
		case slices.Equal(l.List, after.List):
		// The command refers to a source topic that has since been recreated.
		case c.State == meta.RangeSaved && r.Cause == meta.RangeRecreated && r.Recreated != l.Recreated:
			return l
		case c.State == meta.RangeSaved:
			if after.SavingFrom = kafka.NoOffset; r.Cause == meta.RangeLate && r.Sentinel.End > l.Sentinel.End {
				after.Sentinel = r.Sentinel
			}
		case c.State == meta.RangeRewound:
			after.UnverifiedBelow = max(after.UnverifiedBelow, r.UnverifiedBelow)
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

// noteSourceStarts records the source's log start offsets when a mirror is created, so that only offsets skipped
// above them count as lost.
func (d *decision) noteSourceStarts(id kafka.TopicID, starts []kafka.Offset) {
	for i, start := range starts {
		l := meta.LossRanges{ID: kafka.TopicIDPartition{TopicID: id, Partition: kafka.PartitionIndex(i)}, SavingFrom: kafka.NoOffset}
		if start > 0 {
			d.emit(new(l.With(meta.LossRange{Cause: meta.RangeEarlier, State: meta.RangeAccepted, To: start, At: d.in.Now})))
		}
	}
}

// noteUncopied records the offsets that the source was known to have but that were not copied before a forced
// promotion. The ranges count as accepted, because the operator chose to force the promotion.
func (d *decision) noteUncopied(t *meta.Topic, asked PromotedTopic) {
	for i, end := range asked.SourceEnds[:min(len(asked.SourceEnds), len(asked.Ends), len(t.Partitions))] {
		if from := asked.Ends[i]; from != kafka.NoOffset && from < end {
			r := meta.LossRange{Cause: meta.RangeUncopied, State: meta.RangeAccepted, From: from, To: end, At: d.in.Now}
			d.emit(new(t.LossRangesOf(kafka.PartitionIndex(i)).With(r)))
		}
	}
}

// checkAccepted rejects a promotion while the mirror has records that could not be checked against the source and
// that no operator has accepted. After the promotion, retention could delete those records.
func checkAccepted(t *meta.Topic) *Error {
	for l := range t.AllLossRanges() {
		if _, open := l.FirstOpen(meta.RangeUnchecked); open {
			return refuse(kafka.ErrPolicyViolation, "partition %d of topic %s keeps records that could not be checked; see `%s`",
				l.ID.Partition, t.Name, shell.Holdfast("mirror losses", t.Mirror.Link))
		}
	}
	return nil
}

// ledgerCauses maps the causes of a mirror's loss ranges to the causes of loss ledger entries. Ranges from a forced
// promotion are absent, because the promotion has its own entry.
var ledgerCauses = map[meta.RangeCause]meta.Cause{meta.RangeSkipped: meta.MirrorSkipped, meta.RangeUnchecked: meta.MirrorUnchecked,
	meta.RangeTombstones: meta.MirrorTombstones, meta.RangeLate: meta.MirrorLate, meta.RangeRecreated: meta.MirrorLate,
	meta.RangeUncertain: meta.MirrorLate}

// rangeIncidents returns one loss ledger entry per link and cause for new loss ranges, unless the ledger already
// has such an entry. One entry per range would push older entries out of the ledger.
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
				at, list = len(list), append(list, meta.Incident{Cause: cause, Attribution: meta.Attribution{Reason: reason}})
			}
			list[at].Add(meta.Range{Topic: t.Name, Partition: l.ID.Partition, From: r.From, To: r.To})
		}
	}
	return slices.DeleteFunc(list, func(x meta.Incident) bool {
		isAlike := func(old *meta.Incident) bool { return old.Cause == x.Cause && old.Reason == x.Reason }
		return slices.ContainsFunc(d.image.Losses(), isAlike)
	})
}
