package mirror

import (
	"context"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/convert"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/returns"
	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
)

// lateSearch finds from where on only the source has records. Kafka has no switch that makes a topic read-only, and a
// producer that was forgotten goes on writing there.
type lateSearch struct {
	// compared is the end for which the search has begun.
	compared sourceEnd
	search   convert.Parting
	// The stored witness is checked after each search. witnessed is what that has left.
	isWitnessDue bool
	witnessed    meta.Witness
}

func (l *lateSearch) isDone() bool { return l.search.IsDone() && !l.isWitnessDue }

func (p *promoted) mayBeLate() bool { return isWatched(p.topic) && p.now != noEnd }

// storeLate stores what the searches have found, and returns the late offsets.
func (k *keeper) storeLate(ctx context.Context, all []*promoted) (late []mirrorcall.Late, _ error) {
	var ranges, rewound []controller.PartitionRange
	for _, p := range all {
		if from := p.lateFrom(); from != kafka.NoOffset && from < p.now.offset {
			ranges = append(ranges, controller.PartitionRange{ID: p.id, Cause: p.cause, From: from, To: p.now.offset,
				Recreated: p.recreated})
			late = append(late, mirrorcall.Late{Topic: p.topic.Name, Partition: p.id.Partition, From: from, To: p.now.offset})
		}
		ranges, rewound = append(ranges, p.doubts()...), append(rewound, p.rewound(p.partsLower())...)
	}
	if err := k.storeRewound(ctx, rewound); err != nil {
		return nil, err
	}
	return late, k.s.storeRanges(ctx, ranges)
}

func (k *keeper) storeRewound(ctx context.Context, ranges []controller.PartitionRange) error {
	for some := range slices.Chunk(ranges, controller.RangesAtOnce) {
		if _, err := k.s.submit(ctx, controller.SettleRanges{Ranges: some, State: meta.RangeRewound}); err != nil {
			return err
		}
	}
	return nil
}

func isWatched(t *meta.Topic) bool {
	return !t.Mirror.IsCopying() && !t.Mirror.IsClosed() && t.Deleted == nil
}

// knownFrom is from where on the metadata says that the source's records are not here; NoOffset: it does not know.
func (p *promoted) knownFrom() kafka.Offset {
	m := p.topic.Mirror
	if p.cause == meta.RangeRecreated {
		return 0
	}
	from := m.SharedEnd(p.id.Partition)
	if p.isNew() {
		return max(from, 0)
	}
	if d, diverged := m.DivergenceOf(p.id.Partition); diverged {
		from = lower(from, d.At)
	}
	for _, r := range p.topic.LossRangesOf(p.id.Partition).List {
		if r.Cause == meta.RangeLate && r.State != meta.RangeRewound {
			from = lower(from, r.From)
		}
	}
	return from
}

// isNew reports whether the partition was added after the promotion, on either side.
func (p *promoted) isNew() bool {
	ends := p.topic.Mirror.Ends
	return len(ends) > 0 && int(p.id.Partition) >= len(ends) || int(p.id.Partition) >= len(p.topic.Partitions)
}

// lower takes NoOffset for one that is not known.
func lower(a, b kafka.Offset) kafka.Offset {
	if a == kafka.NoOffset || b == kafka.NoOffset {
		return max(a, b)
	}
	return min(a, b)
}

func (p *promoted) lateFrom() kafka.Offset {
	if !p.late.search.IsDone() {
		return p.knownFrom()
	}
	from := lower(p.knownFrom(), p.late.search.First())
	if shortest := p.shortest(); shortest != kafka.NoOffset { // unless a record shows that the lost ones are back
		from = lower(from, max(shortest, p.late.search.Matched()))
	}
	return from
}

// shortest is the lowest end that the source was seen to fall back to; NoOffset: it was not.
func (p *promoted) shortest() kafka.Offset {
	for _, r := range p.topic.LossRangesOf(p.id.Partition).List {
		if r.Cause == p.cause && r.State == meta.RangeRewound {
			return r.From
		}
	}
	return kafka.NoOffset
}

// doubts are what has to be remembered besides late records: that the source is shorter than it was, and what cannot be compared.
func (p *promoted) doubts() (list []controller.PartitionRange) {
	if end := lower(p.knownFrom(), p.shortest()); p.now.offset < end {
		list = append(list, controller.PartitionRange{ID: p.id, Cause: p.cause, From: p.now.offset, To: end, IsRewound: true})
	}
	if span := p.late.search.Uncertain(); p.late.search.IsDone() && !span.IsEmpty() {
		list = append(list, controller.PartitionRange{ID: p.id, Cause: meta.RangeUncertain, From: span.From, To: min(span.To,
			p.lateFrom())})
	}
	return list
}

// partsLower reports whether the search has found a difference that the metadata does not know of.
func (p *promoted) partsLower() bool {
	return p.late.search.IsDone() && p.late.search.First() != kafka.NoOffset && p.late.search.First() < p.knownFrom()
}

// rewound are the offsets that an operator has dealt with, and that the source can give to other records now: those beyond its
// end, or all if it has another history. Saving finds the records that are here already.
func (p *promoted) rewound(hasOtherHistory bool) (list []controller.PartitionRange) {
	ranges, from := p.topic.LossRangesOf(p.id.Partition), p.now.offset
	if hasOtherHistory {
		from = 0
	}
	for _, r := range ranges.List {
		if r.Cause != p.cause || !r.IsSettled() || r.To <= from {
			continue
		}
		x := controller.PartitionRange{ID: p.id, Cause: p.cause, From: from, To: r.To}
		if hasOtherHistory && r.State == meta.RangeSaved {
			x.Doubted = min(r.To, p.now.offset)
		}
		if w := ranges.Witness; w.End == x.Doubted && isRecord(w) { // that record is another one now
			x.Doubted--
		}
		list = append(list, x)
	}
	return list
}

// beginSearch begins another, if the last one is done and was for another end.
func (p *promoted) beginSearch() {
	if !p.mayBeLate() || !p.late.isDone() || p.late.compared == p.now && p.late.witnessed == p.ranges().Witness {
		return
	}
	top := lower(p.knownFrom(), p.topic.Mirror.End(p.id.Partition)) // what a way back has written there has other offsets here
	if p.isNew() {
		top = 0
	}
	p.late = lateSearch{compared: p.now, search: convert.NewParting(lower(top, p.now.offset)), isWitnessDue: true}
}

func (k *keeper) searchOn(ctx context.Context, p *promoted) error {
	call := mirrorcall.Call{Kind: mirrorcall.Compare, Link: k.name, Topics: []string{p.topic.Name}, Partition: p.id.Partition}
	call.From, call.To = p.late.search.Next()
	a := k.s.Answer(ctx, call, k.s.submit)
	switch {
	case a.Error != nil:
		return a.Error
	case !p.late.search.Take(a.Here, a.There):
		return source.Errorf(source.Failed, "one side has sent no records from offset %d on", call.From)
	}
	return nil
}

// ranges are the stored ones, as they are for the topic that the source has now.
func (p *promoted) ranges() meta.LossRanges {
	return p.topic.LossRangesOf(p.id.Partition).InTopic(p.recreated)
}

// checkWitness stores what the stored witness shows, and then replaces it by the source's last record. It reads that one first:
// read afterwards, it could be of a history that has begun in between.
func (k *keeper) checkWitness(ctx context.Context, from Source, p *promoted) error {
	o, stored := k.originalOf(from, p), p.ranges().Witness
	if !storesRanges(k.s.o.Quorum.Image()) {
		p.late.isWitnessDue = false
		return nil
	}
	last, _, err := o.lastRecord(ctx, 0, p.now.offset)
	verdict := returns.Kept
	if err == nil && (last != stored || !isRecord(stored)) {
		verdict, err = o.judgeWitness(ctx, stored, p.now.offset)
	}
	if err != nil {
		return err
	}
	if verdict == returns.Lost || p.partsLower() {
		if err := k.storeRewound(ctx, append(p.rewound(true), p.acceptedDoubts()...)); err != nil {
			return err
		}
	}
	if verdict == returns.Lost || p.isInterrupted {
		if err := k.storeUnproven(ctx, o, p.id, p.unproven(verdict)); err != nil {
			return err
		}
	}
	if err := o.storeWitness(ctx, last); err != nil {
		return err
	}
	if p.isInterrupted, p.late.isWitnessDue, p.late.witnessed = false, false, last; last.End == 0 {
		p.late.witnessed = stored
	}
	return nil
}

// acceptedDoubts were about a history that the source no longer has.
func (p *promoted) acceptedDoubts() (list []controller.PartitionRange) {
	for _, r := range p.ranges().List {
		if r.Cause == meta.RangeUncertain && r.IsSettled() {
			list = append(list, controller.PartitionRange{ID: p.id, Cause: r.Cause, From: r.From, To: r.To})
		}
	}
	return list
}

// unproven are the offsets that count as copied, saved or accepted, and behind which no record has been found unchanged.
func (p *promoted) unproven(witness returns.Verdict) convert.Span {
	if p.late.search.First() != kafka.NoOffset { // the search says what is uncertain
		return convert.Span{}
	}
	ranges, span := p.ranges(), convert.Span{From: p.late.search.Matched(), To: p.lateFrom()}
	if witness == returns.Kept {
		span.From = max(span.From, ranges.Witness.End)
	}
	if p.back.verdict == returns.Kept {
		span.From = max(span.From, p.back.of.stored.There)
	}
	for _, r := range ranges.List {
		if r.Cause == p.cause && r.IsSettled() && witness != returns.Lost { // else they are late again
			span.To = max(span.To, r.To)
		}
	}
	span.To = min(span.To, p.now.offset)
	return span
}

// storeUnproven stores offsets as uncertain if the source has a record in them.
func (k *keeper) storeUnproven(ctx context.Context, o original, id kafka.TopicIDPartition, span convert.Span) error {
	last, start, err := o.lastRecord(ctx, span.From, span.To)
	if err != nil || last.End == 0 {
		return err
	}
	return k.s.storeRanges(ctx, []controller.PartitionRange{{ID: id, Cause: meta.RangeUncertain, From: start, To: last.End}})
}

// storedLate are the records that only the source has, and that nobody has saved or accepted.
func storedLate(image *meta.Image, link string) (late []mirrorcall.Late) {
	for t := range image.TopicsOf(link) {
		for _, x := range lossesOf(t) {
			if isWatched(t) && x.IsOpen() && x.Cause.IsAtSource() {
				late = append(late, mirrorcall.Late{Topic: t.Name, Partition: x.Partition, From: x.From, To: x.To})
			}
		}
	}
	return late
}
