package mirror

import (
	"cmp"
	"context"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/convert"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
)

// compareFor is how long one look begins new comparisons. The next goes on where it has stopped.
const compareFor = 3 * time.Second

// lateWatch is what a keeper remembers of the promoted partitions at the source.
type lateWatch struct {
	partitions map[kafka.TopicIDPartition]*promoted
	dials      int64 // of the source, at its last look
}

// promoted is one partition of a topic that was promoted.
type promoted struct {
	id    kafka.TopicIDPartition
	topic *meta.Topic
	cause meta.RangeCause
	now   sourceEnd
	// recreated is the id of the source's topic, if that was made anew.
	recreated kafka.TopicID
	// compared is the end for which the search has begun.
	compared  sourceEnd
	search    convert.Parting
	witness   witnessState
	witnessed meta.Witness
	triedAt   time.Time
	failure   *source.Error
}

// witnessState is what is known of meta.LossRanges.Witness at the present end.
type witnessState uint8

const (
	witnessStands witnessState = iota // or there is none, or the source has deleted it
	witnessDue
	witnessDiffers
)

type sourceEnd struct {
	offset kafka.Offset
	epoch  kafka.LeaderEpoch
}

// watchPromoted looks for records that only the source has. Kafka has no switch that makes a topic read-only, and a
// producer that was forgotten goes on writing there.
func (k *keeper) watchPromoted(ctx context.Context, from Source, l meta.Link, cluster source.Cluster) error {
	began := k.s.o.Clock.Now()
	unjudged, unjudgedFor, err := k.watchReturned(ctx, from, l) // first, because a loss moves the offset from which records are late
	if err != nil {
		return err
	}
	all, err := k.promotedAt(ctx, from, l, cluster)
	if err != nil {
		return err
	}
	uncompared := k.compareEnds(ctx, l, all)
	var ranges, rewound []controller.PartitionRange
	var late []mirrorcall.Late
	for _, p := range all {
		if from := p.lateFrom(); from != kafka.NoOffset && from < p.now.offset {
			ranges = append(ranges, controller.PartitionRange{ID: p.id, Cause: p.cause, From: from, To: p.now.offset,
				Recreated: p.recreated})
			late = append(late, mirrorcall.Late{Topic: p.topic.Name, Partition: p.id.Partition, From: from, To: p.now.offset})
		}
		ranges, rewound = append(ranges, p.doubts()...), append(rewound, p.rewound()...)
	}
	for some := range slices.Chunk(rewound, controller.RangesAtOnce) {
		if _, err := k.s.submit(ctx, controller.SettleRanges{Ranges: some, State: meta.RangeRewound}); err != nil {
			return err
		}
	}
	if err := k.s.storeRanges(ctx, ranges); err != nil {
		return err
	}
	k.note(func(w *mirrorcall.Watch) {
		w.SetLate(late)
		w.Uncompared, w.UncomparedFor, k.watchedAt = len(uncompared)+unjudged, cmp.Or(firstFailure(uncompared), unjudgedFor), began
	})
	return nil
}

// promotedAt lists the promoted partitions whose ends the source tells.
func (k *keeper) promotedAt(ctx context.Context, from Source, l meta.Link, cluster source.Cluster) (all []*promoted, _ error) {
	var topics []*meta.Topic
	counts := map[string]int{}
	for t := range k.s.o.Quorum.Image().TopicsOf(l.Name) {
		there, gone := cluster.Find(l.Source, t.Name, t.Mirror.SourceID)
		if (gone == nil || gone.Cause == source.Recreated) && isWatched(t) { // a producer may have its topic created
			topics, counts[t.Name] = append(topics, t), len(there.Partitions)
		}
	}
	ctx, cancel := k.s.within(ctx)
	defer cancel()
	ends, err := from.Offsets(ctx, source.End, counts)
	if err != nil {
		return nil, err
	}
	known := k.late.partitions
	if dials := from.Dials(); dials != k.late.dials { // it may have come back with other records, and the same ends
		k.late.dials = dials
		for _, p := range known {
			p.compared.offset = kafka.NoOffset
		}
	}
	k.late.partitions = map[kafka.TopicIDPartition]*promoted{}
	for _, t := range topics {
		there, gone := cluster.Find(l.Source, t.Name, t.Mirror.SourceID)
		for i, end := range ends[t.Name][:min(len(ends[t.Name]), len(there.Partitions))] {
			id := kafka.TopicIDPartition{TopicID: t.ID, Partition: kafka.PartitionIndex(i)}
			p := cmp.Or(known[id], &promoted{id: id, compared: sourceEnd{offset: kafka.NoOffset}, search: convert.NewParting(0)})
			if p.topic, p.cause, p.now = t, meta.RangeLate, (sourceEnd{end, there.Partitions[i].Epoch}); gone != nil {
				p.cause, p.recreated = meta.RangeRecreated, there.ID
			}
			if end != kafka.NoOffset {
				k.late.partitions[id], all = p, append(all, p)
			}
		}
	}
	return all, nil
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
	if !p.search.IsDone() {
		return p.knownFrom()
	}
	from := lower(p.knownFrom(), p.search.First())
	if shortest := p.shortest(); shortest != kafka.NoOffset { // unless a record shows that the lost ones are back
		from = lower(from, max(shortest, p.search.Matched()))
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
	if span := p.search.Uncertain(); p.search.IsDone() && !span.IsEmpty() {
		list = append(list, controller.PartitionRange{ID: p.id, Cause: meta.RangeUncertain, From: span.From, To: min(span.To,
			p.lateFrom())})
	}
	return list
}

// rewound are the offsets that an operator has dealt with, and that the source can give to other records now.
func (p *promoted) rewound() (list []controller.PartitionRange) {
	ranges, from := p.topic.LossRangesOf(p.id.Partition), p.now.offset
	doubted := kafka.Offset(0)
	partsLower := p.search.IsDone() && p.search.First() != kafka.NoOffset && p.search.First() < p.knownFrom()
	if partsLower || p.witness == witnessDiffers && ranges.Witness == p.witnessed { // saving finds those that are here already
		from, doubted = 0, max(0, ranges.Witness.End-1)
	}
	for _, r := range ranges.List {
		if r.Cause == p.cause && r.IsSettled() && r.To > from {
			list = append(list, controller.PartitionRange{ID: p.id, Cause: p.cause, From: from, To: r.To, Doubted: doubted})
		}
	}
	return list
}

// compareEnds goes on with the searches, and returns the partitions that are not through.
func (k *keeper) compareEnds(ctx context.Context, l meta.Link, all []*promoted) []*promoted {
	var due []*promoted
	for _, p := range all {
		if p.isCompared() && p.compared != p.now && !k.s.o.Faults.Plants(k.s.o.Faults.TrustsOldSite) {
			top := lower(p.knownFrom(), p.topic.Mirror.End(p.id.Partition)) // what a way back has written there has other offsets here
			if p.isNew() {
				top = 0
			}
			p.compared, p.search = p.now, convert.NewParting(lower(top, p.now.offset))
			p.witness, p.witnessed = witnessStands, p.topic.LossRangesOf(p.id.Partition).Witness
			if p.cause == meta.RangeLate && 0 < p.witnessed.End && p.witnessed.End <= p.now.offset {
				p.witness = witnessDue
			}
		}
		if !p.isCompared() {
			due = append(due, p)
		}
	}
	slices.SortStableFunc(due, func(a, b *promoted) int { return a.triedAt.Compare(b.triedAt) })
	began := k.s.o.Clock.Now()
	for _, p := range due {
		for ok := true; ok && !p.isCompared() && k.s.o.Clock.Since(began) < compareFor; ok = p.failure == nil {
			p.triedAt, p.failure = k.s.o.Clock.Now(), k.searchOn(ctx, l, p)
		}
	}
	return slices.DeleteFunc(due, (*promoted).isCompared)
}

func (p *promoted) isCompared() bool { return p.search.IsDone() && p.witness != witnessDue }

// take goes on with both sides of the offsets that are due. It reports false if one of them has told nothing.
func (p *promoted) take(here, there convert.Side) bool {
	if p.witness != witnessDue {
		return p.search.Take(here, there)
	}
	if there.To == there.From && !there.Ended && there.From < p.witnessed.End {
		return false
	}
	if p.witness = witnessStands; len(there.Records) > 0 && there.Records[0].Sum != p.witnessed.Sum {
		p.witness = witnessDiffers
	}
	return true
}

func (k *keeper) searchOn(ctx context.Context, l meta.Link, p *promoted) *source.Error {
	call := mirrorcall.Call{Kind: mirrorcall.Compare, Link: l.Name, Topics: []string{p.topic.Name}, Partition: p.id.Partition}
	if call.From, call.To = p.search.Next(); p.witness == witnessDue {
		call.From, call.To = p.witnessed.End-1, p.witnessed.End
	}
	a := k.s.Answer(ctx, call, k.s.submit)
	if a.Error == nil && !p.take(a.Here, a.There) {
		a.Error = source.Errorf(source.Failed, "one side has sent no records from offset %d on", call.From)
	}
	if a.Error == nil {
		return nil
	}
	return source.Errorf(a.Error.Cause, "%s: %s", kafka.TopicPartition{Topic: p.topic.Name, Partition: p.id.Partition}, a.Error.Text)
}

func firstFailure(list []*promoted) *source.Error {
	for _, p := range list {
		if p.failure != nil {
			return p.failure
		}
	}
	return nil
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
