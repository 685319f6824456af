package mirrorsvc

import (
	"context"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

// lateSearch finds the offset from which only the source of a promoted partition has records. Such late records
// exist because Kafka cannot make a topic read-only, so a forgotten producer keeps writing to the source after the
// promotion.
type lateSearch struct {
	// compared is the source's end offset and leader epoch for which the search was started.
	compared sourceEnd
	search   mirror.DivergenceSearch
	// dials is the source's connection count (Source.Dials) from before the search found a common record, or
	// dialsUnknown after an interruption.
	dials int64
	// isSentinelDue is true until the stored sentinel, a source record that proves the source's log unchanged, has
	// been checked after a search. sentinel is the stored sentinel after that check.
	isSentinelDue bool
	sentinel      meta.SentinelRecord
}

const dialsUnknown = -1

func (l *lateSearch) isDone() bool { return l.search.IsDone() && !l.isSentinelDue }

func (p *promotedPartition) mayBeLate() bool { return isWatched(p.topic) && p.now != noEnd }

// storeLate stores the results of the searches for late records (written at the source after the promotion) in the
// metadata.
func (k *linkController) storeLate(ctx context.Context, all []*promotedPartition) error {
	var ranges, rewound []controller.PartitionRange
	for _, p := range all {
		if from := p.lateFrom(); from != kafka.NoOffset && from < p.now.offset {
			ranges = append(ranges, controller.PartitionRange{ID: p.id, Cause: p.cause, From: from, To: p.now.offset,
				Recreated: p.recreated})
		}
		ranges, rewound = append(ranges, p.uncertainRanges()...), append(rewound, p.rewound(p.divergesEarlier())...)
	}
	if err := k.storeRewound(ctx, rewound); err != nil {
		return err
	}
	return k.s.storeRanges(ctx, ranges)
}

func (k *linkController) storeRewound(ctx context.Context, ranges []controller.PartitionRange) error {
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

// knownFrom returns the offset from which, according to the metadata, this cluster lacks the source's records. It
// returns NoOffset if the metadata does not say.
func (p *promotedPartition) knownFrom() kafka.Offset {
	m := p.topic.Mirror
	if p.cause == meta.RangeRecreated {
		return 0
	}
	from := m.SharedEnd(p.id.Partition)
	if p.isNew() {
		return max(from, 0)
	}
	if d, diverged := m.DivergenceOf(p.id.Partition); diverged {
		from = minKnownOffset(from, d.At)
	}
	for _, r := range p.topic.LossRangesOf(p.id.Partition).List {
		if r.Cause == meta.RangeLate && r.State != meta.RangeRewound {
			from = minKnownOffset(from, r.From)
		}
	}
	return from
}

// isNew reports whether the partition was added after the promotion, in either cluster.
func (p *promotedPartition) isNew() bool {
	ends := p.topic.Mirror.Ends
	return len(ends) > 0 && int(p.id.Partition) >= len(ends) || int(p.id.Partition) >= len(p.topic.Partitions)
}

// minKnownOffset returns the lower of two offsets. NoOffset means unknown and is returned only if both offsets are
// unknown.
func minKnownOffset(a, b kafka.Offset) kafka.Offset {
	if a == kafka.NoOffset || b == kafka.NoOffset {
		return max(a, b)
	}
	return min(a, b)
}

func (p *promotedPartition) lateFrom() kafka.Offset {
	if !p.late.search.IsDone() {
		return p.knownFrom()
	}
	from := minKnownOffset(p.knownFrom(), p.late.search.First())
	// Records count as late from the lowest end that the source was truncated to, unless a matching record shows
	// that the lost records are back.
	if shortest := p.shortest(); shortest != kafka.NoOffset {
		from = minKnownOffset(from, max(shortest, p.late.search.Matched()))
	}
	return from
}

// shortest returns the lowest end offset to which the source's log was seen to be truncated, or NoOffset if no
// truncation was seen.
func (p *promotedPartition) shortest() kafka.Offset {
	for _, r := range p.topic.LossRangesOf(p.id.Partition).List {
		if r.Cause == p.cause && r.State == meta.RangeRewound {
			return r.From
		}
	}
	return kafka.NoOffset
}

// uncertainRanges returns the ranges to store besides the late records: offsets that the source's log has lost by
// truncation, and offsets that could not be compared.
func (p *promotedPartition) uncertainRanges() (list []controller.PartitionRange) {
	if end := minKnownOffset(p.knownFrom(), p.shortest()); p.now.offset < end {
		list = append(list, controller.PartitionRange{ID: p.id, Cause: p.cause, From: p.now.offset, To: end, IsRewound: true})
	}
	if span := p.late.search.Uncertain(); p.late.search.IsDone() && !span.IsEmpty() {
		list = append(list, controller.PartitionRange{ID: p.id, Cause: meta.RangeUncertain, From: span.From, To: min(span.To,
			p.lateFrom())})
	}
	return list
}

// divergesEarlier reports whether the finished search found a differing record below the offset from which the
// metadata already knows the logs to differ.
func (p *promotedPartition) divergesEarlier() bool {
	return p.late.search.IsDone() && p.late.search.First() != kafka.NoOffset && p.late.search.First() < p.knownFrom()
}

// rewound returns the ranges that an operator has saved or accepted, and whose offsets the source can now reuse for
// other records. These are the offsets beyond the source's end, or all offsets if hasOtherHistory is true. Saving
// them again is safe, because saving detects records that already exist locally.
func (p *promotedPartition) rewound(hasOtherHistory bool) (list []controller.PartitionRange) {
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
			x.UnverifiedBelow = min(r.To, p.now.offset)
		}
		// The sentinel record at this offset has been replaced at the source, so the new record cannot have been
		// saved before.
		if w := ranges.Sentinel; w.End == x.UnverifiedBelow && isRecord(w) {
			x.UnverifiedBelow--
		}
		list = append(list, x)
	}
	return list
}

// beginSearch starts a new search for late records, if the previous search is done and the source's end or the
// stored sentinel record has changed since.
func (p *promotedPartition) beginSearch(dials int64) {
	if !p.mayBeLate() || !p.late.isDone() || p.late.compared == p.now && p.late.sentinel == p.ranges().Sentinel {
		return
	}
	p.restartSearch(dials)
}

func (p *promotedPartition) restartSearch(dials int64) {
	// Records that a failback wrote to the source have other offsets locally, so the search starts no higher than
	// the promotion's end.
	top := minKnownOffset(p.knownFrom(), p.topic.Mirror.End(p.id.Partition))
	if p.isNew() {
		top = 0
	}
	p.late = lateSearch{compared: p.now, search: mirror.NewDivergenceSearch(minKnownOffset(top, p.now.offset)), dials: dials,
		isSentinelDue: true}
}

func (k *linkController) advanceSearch(ctx context.Context, from Source, p *promotedPartition) error {
	if p.late.search.Matched() == 0 {
		p.late.dials = from.Dials()
	}
	call := mirrorcall.Call{Kind: mirrorcall.Compare, Link: k.name, Topics: []string{p.topic.Name}, Partition: p.id.Partition}
	call.From, call.To = p.late.search.Next()
	a := k.s.HandleCall(ctx, call, k.s.submit)
	switch {
	case a.Error != nil:
		return a.Error
	case !p.late.search.Compare(a.Here, a.There):
		return mirrorsource.Errorf(mirrorsource.Failed, "one side has sent no records from offset %d on", call.From)
	}
	return nil
}

// ranges returns the partition's stored loss ranges as they apply to the source's current topic, which may have
// been recreated.
func (p *promotedPartition) ranges() meta.LossRanges {
	return p.topic.LossRangesOf(p.id.Partition).InTopic(p.recreated)
}

// checkSentinel verifies that the source still has the stored sentinel record, and stores any loss that this
// reveals. It then makes the source's last record the new sentinel. The new sentinel is read first, because a
// record read afterwards could belong to a log that was rewritten in between.
func (k *linkController) checkSentinel(ctx context.Context, from Source, p *promotedPartition) error {
	o, stored := k.sourcePartitionOf(from, p), p.ranges().Sentinel
	last, _, err := o.lastRecord(ctx, 0, p.now.offset)
	verdict := failback.Kept
	if err == nil && (last != stored || !isRecord(stored)) {
		verdict, err = o.verifySentinel(ctx, stored, p.now.offset)
	}
	if err != nil {
		return err
	}
	// The source may have restarted with another log since the search. The new sentinel would then vouch for records
	// that nothing has compared, and the search's common record would hide them from the uncertain range.
	if dials := from.Dials(); dials != p.late.dials {
		p.isInterrupted = true
		p.restartSearch(dials)
		return nil
	}
	if verdict == failback.Lost || p.divergesEarlier() {
		if err := k.storeRewound(ctx, append(p.rewound(true), p.acceptedUncertain()...)); err != nil {
			return err
		}
	}
	if verdict == failback.Lost || p.isInterrupted {
		if err := k.storeUnproven(ctx, o, p.id, p.unproven(verdict)); err != nil {
			return err
		}
	}
	if err := o.storeSentinel(ctx, last); err != nil {
		return err
	}
	if p.isInterrupted, p.late.isSentinelDue, p.late.sentinel = false, false, last; last.End == 0 {
		p.late.sentinel = stored
	}
	return nil
}

// acceptedUncertain returns the uncertain ranges that an operator has accepted. The caller resets them when the
// source no longer has the records that the acceptance was about.
func (p *promotedPartition) acceptedUncertain() (list []controller.PartitionRange) {
	for _, r := range p.ranges().List {
		if r.Cause == meta.RangeUncertain && r.IsSettled() {
			list = append(list, controller.PartitionRange{ID: p.id, Cause: r.Cause, From: r.From, To: r.To})
		}
	}
	return list
}

// unproven returns the offsets that count as copied, saved or accepted, but after which no record has been found
// unchanged at the source.
func (p *promotedPartition) unproven(sentinelVerdict failback.Verdict) mirror.Span {
	if p.late.search.First() != kafka.NoOffset { // The search found a difference, and reports the uncertain offsets itself.
		return mirror.Span{}
	}
	ranges, span := p.ranges(), mirror.Span{From: p.late.search.Matched(), To: p.lateFrom()}
	if sentinelVerdict == failback.Kept {
		span.From = max(span.From, ranges.Sentinel.End)
	}
	if p.failbackCheck.verdict == failback.Kept {
		span.From = max(span.From, p.failbackCheck.of.stored.There)
	}
	for _, r := range ranges.List {
		// If the source has lost the sentinel record, the saved or accepted offsets count as late again instead.
		if r.Cause == p.cause && r.IsSettled() && sentinelVerdict != failback.Lost {
			span.To = max(span.To, r.To)
		}
	}
	span.To = min(span.To, p.now.offset)
	return span
}

// storeUnproven stores the span as an uncertain range in the metadata, if the source has a record in the span.
func (k *linkController) storeUnproven(ctx context.Context, o sourcePartition, id kafka.TopicIDPartition, span mirror.Span) error {
	last, start, err := o.lastRecord(ctx, span.From, span.To)
	if err != nil || last.End == 0 {
		return err
	}
	return k.s.storeRanges(ctx, []controller.PartitionRange{{ID: id, Cause: meta.RangeUncertain, From: start, To: last.End}})
}

// storedLate returns the stored ranges of records that only the source has, and that no operator has saved or
// accepted.
func storedLate(image *meta.Image, link string) (late []mirrorcall.LateRange) {
	for t := range image.TopicsOf(link) {
		for _, x := range lossesOf(t) {
			if isWatched(t) && x.IsOpen() && x.Cause.IsAtSource() {
				late = append(late, mirrorcall.LateRange{Topic: t.Name, Partition: x.Partition, From: x.From, To: x.To})
			}
		}
	}
	return late
}
