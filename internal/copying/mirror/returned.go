package mirror

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/returns"
	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
)

// judgeEvery is how long a verdict lasts: a source can come back within one look, with the same end and leader epoch.
const judgeEvery = time.Minute

// returnedWatch is what a keeper remembers of the partitions that have gone back, wholly or in part.
type returnedWatch struct {
	partitions map[kafka.TopicIDPartition]*goneBack
	at         time.Time // its last look has ended
}

// goneBack is one of them.
type goneBack struct {
	id    kafka.TopicIDPartition
	topic *meta.Topic
	now   evidence
	// isGone: the source no longer has the topic or the partition.
	isGone bool
	hidden *source.Error // why the source does not describe the topic
	// judged is what the last verdict was about.
	judged  evidence
	triedAt time.Time
}

type evidence struct {
	sourceEnd
	stored  meta.ReturnedEnd
	attempt int64
}

func (p *goneBack) isJudged() bool { return p.judged == p.now }

// watchReturned stores whether the source still has the last record of each way back. One that returns with an older disk may have
// left this cluster with the only copy, and gives those offsets to other records. It counts the partitions that it has not judged.
func (k *keeper) watchReturned(ctx context.Context, from Source, l meta.Link) (unjudged int, why *source.Error, _ error) {
	all, err := k.returnedAt(ctx, from, l)
	if err != nil {
		return 0, nil, err
	}
	all = slices.DeleteFunc(all, func(p *goneBack) bool { return p.isJudged() && k.s.o.Clock.Since(p.triedAt) < judgeEvery })
	slices.SortStableFunc(all, func(a, b *goneBack) int { return a.triedAt.Compare(b.triedAt) })
	began := k.s.o.Clock.Now()
	for _, p := range all {
		if k.s.o.Clock.Since(began) >= compareFor {
			if !p.isJudged() {
				unjudged++
			}
			continue
		}
		p.triedAt, p.judged = k.s.o.Clock.Now(), evidence{}
		verdict, err := k.judge(ctx, from, p)
		if failure := source.ErrorOf(err); failure != nil {
			place := kafka.TopicPartition{Topic: p.topic.Name, Partition: p.id.Partition}
			unjudged, why = unjudged+1, cmp.Or(why, source.Errorf(failure.Cause, "%s: %s", place, failure.Text))
			continue
		}
		if err := k.storeVerdict(ctx, p, verdict); err != nil {
			return 0, nil, err
		}
		p.judged = p.now
	}
	k.returned.at = k.s.o.Clock.Now()
	return unjudged, why, nil
}

// returnedAt asks for the topics by name: only then is "missing" the source's own word.
func (k *keeper) returnedAt(ctx context.Context, from Source, l meta.Link) (all []*goneBack, _ error) {
	var topics []*meta.Topic
	var names []string
	for t := range k.s.o.Quorum.Image().TopicsOf(l.Name) {
		if r := t.Mirror.Return; r != nil && r.Phase != meta.Returning && t.Deleted == nil {
			topics, names = append(topics, t), append(names, t.Name)
		}
	}
	known := k.returned.partitions
	if k.s.o.Clock.Since(k.returned.at) > 2*RoundEvery { // the source was away, and may have come back with other records
		known = nil
	}
	if k.returned.partitions = map[kafka.TopicIDPartition]*goneBack{}; len(topics) == 0 {
		return nil, nil
	}
	cluster, ends, err := k.endsOf(ctx, from, names)
	if err != nil {
		return nil, err
	}
	for _, t := range topics {
		there, gone := cluster.Find(l.Source, t.Name, t.Mirror.SourceID)
		for i, stored := range t.Mirror.Return.Ends {
			id := kafka.TopicIDPartition{TopicID: t.ID, Partition: kafka.PartitionIndex(i)}
			p := cmp.Or(known[id], &goneBack{id: id})
			p.topic, p.now = t, evidence{sourceEnd{offset: kafka.NoOffset}, stored, t.Mirror.Return.Attempt}
			p.isGone, p.hidden = returns.IsGone(gone) || gone == nil && i >= len(there.Partitions), gone
			if gone == nil && !p.isGone {
				p.now.sourceEnd = sourceEnd{ends.Of(t.Name, id.Partition), there.Partitions[i].Epoch}
			}
			if stored.There > 0 && (p.isGone || gone != nil || p.now.offset != kafka.NoOffset) {
				k.returned.partitions[id], all = p, append(all, p)
			}
		}
	}
	return all, nil
}

func (k *keeper) endsOf(ctx context.Context, from Source, names []string) (source.Cluster, source.Offsets, error) {
	ctx, cancel := k.s.within(ctx)
	defer cancel()
	cluster, err := from.Describe(ctx, names)
	if err != nil {
		return cluster, nil, err
	}
	counts := map[string]int{}
	for name, t := range cluster.Topics {
		if t.Error == nil {
			counts[name] = len(t.Partitions)
		}
	}
	ends, err := from.Offsets(ctx, source.End, counts)
	return cluster, ends, err
}

func (k *keeper) judge(ctx context.Context, from Source, p *goneBack) (returns.Verdict, error) {
	switch {
	case p.isGone:
		return returns.Lost, nil
	case p.hidden != nil:
		return returns.Untold, p.hidden
	}
	ctx, cancel := k.s.within(ctx)
	defer cancel()
	e := p.now.stored
	return returns.End{There: e.There, Last: e.Last, Sum: e.Sum}.Judge(p.now.offset, func(at kafka.Offset) (source.Fetched, error) {
		call := mirrorcall.Call{Link: p.topic.Mirror.Link, Topics: []string{p.topic.Name}, Partition: p.id.Partition, From: at}
		f, start, err := k.s.fetchUpTo(ctx, from, p.topic.Mirror.SourceID, call, 1) // the first batch comes whole
		f.OutOfRange = f.OutOfRange || start > at
		return f, err
	})
}

// storeVerdict also has the late records behind a lost one count as new: what was saved of those offsets may be gone, too.
func (k *keeper) storeVerdict(ctx context.Context, p *goneBack, verdict returns.Verdict) error {
	isLost := verdict == returns.Lost
	if verdict == returns.Untold || isLost == p.now.stored.IsLost {
		return nil
	}
	if isLost && !p.isGone {
		behind := controller.PartitionRange{ID: p.id, Cause: meta.RangeLate, From: p.now.stored.There, To: math.MaxInt64}
		command := controller.SettleRanges{Ranges: []controller.PartitionRange{behind}, State: meta.RangeRewound}
		if _, err := k.s.submit(ctx, command); err != nil {
			return err
		}
	}
	_, err := k.s.submit(ctx, controller.JudgeReturned{Verdicts: []controller.ReturnedVerdict{{ID: p.id, Attempt: p.now.attempt,
		IsLost: isLost}}})
	return err
}
