package mirrorsvc

import (
	"cmp"
	"context"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

// compareFor is how long one poll of the source keeps starting comparison steps for promoted partitions. The next
// poll continues where this one stopped.
const compareFor = 3 * time.Second

// promotedWatch is the linkController's in-memory state about the source of the link's promoted partitions.
type promotedWatch struct {
	partitions map[kafka.TopicIDPartition]*promotedPartition
	dials      int64 // the source's connection count (Source.Dials) at the last poll
}

// promotedPartition tracks the source of one partition of a promoted topic. The topic may have been failed back
// since.
type promotedPartition struct {
	id    kafka.TopicIDPartition
	topic *meta.Topic
	now   sourceEnd
	// absent is the reason why the source does not describe the topic that was copied. isGone is true if the source
	// no longer has that topic or this partition.
	absent *mirrorsource.Error
	isGone bool
	// cause is the loss range cause under which late records are stored. recreated is the new id of the source's
	// topic, if that topic was deleted and created again.
	cause     meta.RangeCause
	recreated kafka.TopicID
	// isInterrupted is true if the source may have restarted since the sentinel record was last checked, and so may
	// have other records at the same offsets.
	isInterrupted bool

	late          lateSearch
	failbackCheck failbackCheck
	triedAt       time.Time
	failure       *mirrorsource.Error
}

type sourceEnd struct {
	offset kafka.Offset
	epoch  kafka.LeaderEpoch
}

var noEnd = sourceEnd{offset: kafka.NoOffset}

// watchPromoted checks the source of promoted topics for records that only the source has, and for records of a
// failback that the source has lost.
func (k *linkController) watchPromoted(ctx context.Context, from Source, l meta.Link) error {
	began := k.s.o.Clock.Now()
	all, err := k.promotedAt(ctx, from, l)
	if err != nil {
		return err
	}
	uncompared := k.compareAll(ctx, from, all)
	err = k.storeLate(ctx, slices.DeleteFunc(all, func(p *promotedPartition) bool { return !p.mayBeLate() }))
	if err != nil {
		return err
	}
	k.updateStatus(func(w *mirrorcall.ControllerStatus) {
		w.Uncompared, w.UncomparedFor, k.watchedAt = len(uncompared), firstFailure(uncompared), began
	})
	return nil
}

// promotedAt returns the link's promoted partitions, updated with their current state at the source.
func (k *linkController) promotedAt(ctx context.Context, from Source, l meta.Link) (all []*promotedPartition, _ error) {
	topics := slices.DeleteFunc(slices.Collect(k.s.o.Quorum.Image().TopicsOf(l.Name)), func(t *meta.Topic) bool {
		return t.Mirror.IsCopying() || t.Deleted != nil
	})
	cluster, ends, err := k.endsOf(ctx, from, topics)
	if err != nil {
		return nil, err
	}
	before := k.promoted
	k.promoted = promotedWatch{map[kafka.TopicIDPartition]*promotedPartition{}, from.Dials()}
	for _, t := range topics {
		there, absent := cluster.Find(l.Source, t.Name, t.Mirror.SourceID)
		for i := range kafka.PartitionIndex(max(len(there.Partitions), len(t.Partitions))) {
			id := kafka.TopicIDPartition{TopicID: t.ID, Partition: i}
			p := cmp.Or(before.partitions[id], &promotedPartition{id: id, now: noEnd})
			p.update(t, there, absent, ends.Of(t.Name, i), k.promoted.dials != before.dials)
			k.promoted.partitions[id], all = p, append(all, p)
		}
	}
	return all, nil
}

// endsOf returns the source's metadata and high watermarks for the topics. It requests the topics by name, because
// only then does the source distinguish a missing topic from one that the link's user may not see.
func (k *linkController) endsOf(ctx context.Context, from Source, topics []*meta.Topic) (mirrorsource.Cluster, mirrorsource.Offsets,
	error) {
	if len(topics) == 0 {
		return mirrorsource.Cluster{}, nil, nil
	}
	var names []string
	for _, t := range topics {
		names = append(names, t.Name)
	}
	ctx, cancel := k.s.withTimeout(ctx)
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
	ends, err := from.Offsets(ctx, mirrorsource.End, counts)
	return cluster, ends, err
}

// update records the partition's state from the latest poll of the source. After a reconnect, a leader epoch change
// or a similar interruption, all comparisons are repeated, even if the source's end offset is unchanged.
func (p *promotedPartition) update(t *meta.Topic, there mirrorsource.Topic, absent *mirrorsource.Error, end kafka.Offset, hasDialled bool) {
	was, wasIn := p.now, p.recreated
	isThere := int(p.id.Partition) < len(there.Partitions)
	p.topic, p.absent, p.isGone = t, absent, failback.IsGone(absent) || absent == nil && !isThere
	p.now, p.cause, p.recreated = noEnd, meta.RangeLate, kafka.TopicID{}
	// A forgotten producer may have auto-created the topic again at the source.
	if absent != nil && absent.Cause == mirrorsource.Recreated {
		p.cause, p.recreated = meta.RangeRecreated, there.ID
	}
	if isThere && end != kafka.NoOffset && (absent == nil || p.cause == meta.RangeRecreated) {
		p.now = sourceEnd{end, there.Partitions[p.id.Partition].Epoch}
	}
	if was == noEnd || !p.mayBeLate() {
		p.late = lateSearch{compared: noEnd, search: mirror.NewDivergenceSearch(0)}
	}
	if hasDialled || was == noEnd || was.epoch != p.now.epoch || wasIn != p.recreated {
		p.isInterrupted, p.late.compared, p.late.dials, p.failbackCheck = true, noEnd, dialsUnknown, failbackCheck{}
	}
}

// compareAll continues comparing promoted partitions with the source, starting with the partition that was tried
// least recently. It returns the partitions whose comparison is unfinished.
func (k *linkController) compareAll(ctx context.Context, from Source, all []*promotedPartition) []*promotedPartition {
	for _, p := range all {
		if !k.s.o.Faults.Plants(k.s.o.Faults.TrustsOldSite) {
			p.beginSearch(from.Dials())
		}
	}
	due := slices.Clone(all)
	slices.SortStableFunc(due, func(a, b *promotedPartition) int { return a.triedAt.Compare(b.triedAt) })
	began := k.s.o.Clock.Now()
	for _, p := range due {
		for ok := true; ok && (!p.isCompared() || p.isVerdictOld(began)) && k.s.o.Clock.Since(began) < compareFor; ok = p.failure == nil {
			p.triedAt, p.failure = k.s.o.Clock.Now(), k.compareStep(ctx, from, p)
		}
	}
	return slices.DeleteFunc(due, (*promotedPartition).isCompared)
}

func (p *promotedPartition) isCompared() bool { return p.isFailbackChecked() && p.late.isDone() }

// compareStep runs one step of a partition's comparison with the source. The check of failed-back records comes
// first, because losing them changes the offset from which records count as late.
func (k *linkController) compareStep(ctx context.Context, from Source, p *promotedPartition) *mirrorsource.Error {
	ctx, cancel := k.s.withTimeout(ctx)
	defer cancel()
	var err error
	switch {
	case !p.isFailbackChecked() || p.late.isDone():
		err = k.checkFailback(ctx, from, p)
	case !p.late.search.IsDone():
		err = k.advanceSearch(ctx, from, p)
	default:
		err = k.checkSentinel(ctx, from, p)
	}
	// reload the topic, to see what this step has stored
	p.topic = cmp.Or(k.s.o.Quorum.Image().TopicByID(p.id.TopicID), p.topic)
	why := mirrorsource.ErrorOf(err)
	if why == nil {
		return nil
	}
	return mirrorsource.Errorf(why.Cause, "%s: %s", kafka.TopicPartition{Topic: p.topic.Name, Partition: p.id.Partition}, why.Text)
}

func firstFailure(list []*promotedPartition) *mirrorsource.Error {
	for _, p := range list {
		if p.failure != nil {
			return p.failure
		}
	}
	return nil
}
