package mirrorsvc

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/purgatory"
)

// isEarlierCopy reports whether a topic is a deleted, never promoted mirror whose offsets still mean the same at
// the source and in any later mirror of the same topic.
func isEarlierCopy(image *meta.Image, t *meta.Topic) bool {
	if t.Deleted == nil || t.Mirror.Phase != meta.Copying {
		return false
	}
	later := image.Served().TopicByName(t.PlainName())
	if later == nil || later.Mirror == nil || later.Mirror.Link != t.Mirror.Link {
		return true
	}
	return later.Mirror.Phase == meta.Copying && (t.Mirror.SourceID.IsZero() || later.Mirror.SourceID == t.Mirror.SourceID)
}

// deletedMirrors returns the sorted names of the link's deleted mirrors whose offsets are still valid at the
// source.
func deletedMirrors(image *meta.Image, link string) (names []string) {
	for t := range image.TopicsOf(link) {
		if isEarlierCopy(image, t) {
			names = append(names, t.PlainName())
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// groupOffsets collects the local committed offsets in a link's topics from all group coordinators. It fails unless
// every coordinator replies, because an omitted group would seem to have no offsets.
func (s *Service) groupOffsets(ctx context.Context, call mirrorcall.Call) (all []mirrorcall.GroupOffset, err error) {
	image := s.o.Quorum.Image()
	offsets := image.TopicByName(kafka.OffsetsTopic)
	if offsets == nil {
		return nil, nil
	}
	shards := map[kafka.BrokerID][]kafka.PartitionIndex{}
	for _, p := range offsets.Partitions {
		shards[p.Leader] = append(shards[p.Leader], p.Index)
	}
	var mu sync.Mutex
	parallel.Entries(shards, func(to kafka.BrokerID, led []kafka.PartitionIndex) {
		a := s.call(ctx, to, mirrorcall.Call{Kind: mirrorcall.GetGroupOffsetsHere, Link: call.Link, Topics: call.Topics, Shards: led})
		mu.Lock()
		defer mu.Unlock()
		if all = append(all, a.GroupOffsets...); a.Error != nil {
			err = fmt.Errorf("read the offsets of the groups here: %s", a.Error.Text)
		}
	})
	if err != nil {
		return nil, err
	}
	return newest(image, all), nil
}

// newest sorts the committed offsets. If a group has offsets in several mirrors of one partition, deleted or
// current, newest keeps only the offset in the latest mirror.
func newest(image *meta.Image, all []mirrorcall.GroupOffset) []mirrorcall.GroupOffset {
	byGroupPartition := func(a, b mirrorcall.GroupOffset) int {
		return cmp.Or(strings.Compare(a.Group, b.Group), strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	}
	lastsUntil := func(p mirrorcall.GroupOffset) kafka.Timestamp {
		if t := image.TopicByID(p.ID); t != nil && t.Deleted != nil {
			return t.Deleted.At
		}
		return 1 << 62
	}
	slices.SortFunc(all, func(a, b mirrorcall.GroupOffset) int {
		return cmp.Or(byGroupPartition(a, b), cmp.Compare(lastsUntil(b), lastsUntil(a)))
	})
	return slices.CompactFunc(all, func(a, b mirrorcall.GroupOffset) bool { return byGroupPartition(a, b) == 0 })
}

// groupOffsetsHere returns the committed offsets in a link's topics from the __consumer_offsets partitions
// call.Shards, which this broker leads.
func (s *Service) groupOffsetsHere(ctx context.Context, call mirrorcall.Call) (list []mirrorcall.GroupOffset, _ error) {
	// With stale metadata, a topic that was just deleted would still seem to exist.
	if err := s.o.Groups.AwaitCurrent(ctx); err != nil {
		return nil, err
	}
	image, topics := s.o.Quorum.Image(), map[kafka.TopicID]*meta.Topic{}
	for t := range image.TopicsOf(call.Link) {
		if t.Deleted == nil || isEarlierCopy(image, t) {
			topics[t.ID] = t
		}
	}
	if asked := slices.Sorted(slices.Values(call.Topics)); len(asked) > 0 {
		maps.DeleteFunc(topics, func(_ kafka.TopicID, t *meta.Topic) bool {
			_, named := slices.BinarySearch(asked, t.PlainName())
			return !named
		})
	}
	for _, index := range call.Shards {
		committed, err := s.committedIn(ctx, index)
		if err != nil {
			return nil, err
		}
		for _, x := range committed {
			if t := topics[x.TopicID]; t != nil && x.Offset >= 0 && !x.Unstarted {
				list = append(list, groupOffsetOf(t, x))
			}
		}
	}
	return list, nil
}

func (s *Service) committedIn(ctx context.Context, index kafka.PartitionIndex) ([]group.Committed, error) {
	for try := 1; ; try++ {
		outcome := s.callCoordinator(ctx, func(w *purgatory.Waiter) *groupsvc.Ticket { return s.o.Groups.Committed(w, index) })
		if outcome.Code == kafka.ErrNone {
			return outcome.Value.([]group.Committed), nil
		}
		if try == loadTries || !clock.Wait(ctx, s.o.Clock, retryFirst, nil) { // the coordinator may still be loading
			return nil, fmt.Errorf("%s-%d: %w", kafka.OffsetsTopic, index, outcome.Code)
		}
	}
}

func groupOffsetOf(t *meta.Topic, x group.Committed) mirrorcall.GroupOffset {
	unchecked, isOpen := t.LossRangesOf(x.Partition).FirstOpen(meta.RangeUnchecked)
	d, hasDiverged := t.Mirror.DivergenceOf(x.Partition)
	hasMissedExpected := hasDiverged && t.Mirror.IsCopying() && d.At < t.LossRangesOf(x.Partition).Sentinel.End
	return mirrorcall.GroupOffset{Group: x.Group, ID: t.ID, SourceID: t.Mirror.SourceID, Deleted: t.Deleted != nil,
		Unverified: isOpen && x.Offset > unchecked.From || hasMissedExpected,
		Commit: mirrorsource.Commit{Topic: t.PlainName(), Partition: x.Partition, Offset: x.Offset, Metadata: x.Metadata,
			Share: x.Share}}
}

// uncheckedFrom returns the first unchecked offset of each partition of the link that has an open unchecked range.
// Such records could not be compared with the source, and wait for an operator to accept them.
func uncheckedFrom(image *meta.Image, link string) map[kafka.TopicIDPartition]kafka.Offset {
	all := map[kafka.TopicIDPartition]kafka.Offset{}
	for t := range image.TopicsOf(link) {
		for l := range t.AllLossRanges() {
			if r, isOpen := l.FirstOpen(meta.RangeUnchecked); isOpen {
				all[l.ID] = r.From
			}
		}
	}
	return all
}
