package mirror

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/coord"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/source"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/purgatory"
)

// isEarlierCopy reports whether a topic is a deleted mirror whose offsets are still those of the source, and of a later copy.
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

// deletedMirrors are the names of a link's earlier copies.
func deletedMirrors(image *meta.Image, link string) (names []string) {
	for t := range image.TopicsOf(link) {
		if isEarlierCopy(image, t) {
			names = append(names, t.PlainName())
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// positions asks all coordinators. It fails unless each answers: a group that is left out would seem to have no offset.
func (s *Service) positions(ctx context.Context, call mirrorcall.Call) (all []mirrorcall.Position, err error) {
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
	sideBySide(shards, func(to kafka.BrokerID, led []kafka.PartitionIndex) {
		a := s.call(ctx, to, mirrorcall.Call{Kind: mirrorcall.TellPositions, Link: call.Link, Topics: call.Topics, Shards: led})
		mu.Lock()
		defer mu.Unlock()
		if all = append(all, a.Positions...); a.Error != nil {
			err = fmt.Errorf("read the offsets of the groups here: %s", a.Error.Text)
		}
	})
	if err != nil {
		return nil, err
	}
	return newest(image, all), nil
}

// newest keeps, of the positions of a group in the copies of one partition, that in the latest copy. It sorts them.
func newest(image *meta.Image, all []mirrorcall.Position) []mirrorcall.Position {
	byPlace := func(a, b mirrorcall.Position) int {
		return cmp.Or(strings.Compare(a.Group, b.Group), strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	}
	lastsUntil := func(p mirrorcall.Position) kafka.Timestamp {
		if t := image.TopicByID(p.ID); t != nil && t.Deleted != nil {
			return t.Deleted.At
		}
		return 1 << 62
	}
	slices.SortFunc(all, func(a, b mirrorcall.Position) int {
		return cmp.Or(byPlace(a, b), cmp.Compare(lastsUntil(b), lastsUntil(a)))
	})
	return slices.CompactFunc(all, func(a, b mirrorcall.Position) bool { return byPlace(a, b) == 0 })
}

// positionsHere is positions at a coordinator.
func (s *Service) positionsHere(ctx context.Context, call mirrorcall.Call) (list []mirrorcall.Position, _ error) {
	if err := s.o.Groups.AwaitCurrent(ctx); err != nil { // a topic that was deleted just now would seem to be there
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
			if t := topics[x.TopicID]; t != nil && x.Offset >= 0 {
				list = append(list, positionOf(t, x))
			}
		}
	}
	return list, nil
}

func (s *Service) committedIn(ctx context.Context, index kafka.PartitionIndex) ([]group.Committed, error) {
	for try := 1; ; try++ {
		outcome := s.outcome(ctx, func(w *purgatory.Waiter) *coord.Ticket { return s.o.Groups.Committed(w, index) })
		if outcome.Code == kafka.ErrNone {
			return outcome.Value.([]group.Committed), nil
		}
		if try == loadTries || !clock.Wait(ctx, s.o.Clock, retryFirst, nil) { // it may be loading
			return nil, fmt.Errorf("%s-%d: %w", kafka.OffsetsTopic, index, outcome.Code)
		}
	}
}

func positionOf(t *meta.Topic, x group.Committed) mirrorcall.Position {
	unchecked, isOpen := t.LossRangesOf(x.Partition).FirstOpen(meta.RangeUnchecked)
	d, hasDiverged := t.Mirror.DivergenceOf(x.Partition)
	hasMissedExpected := hasDiverged && t.Mirror.IsCopying() && d.At < t.LossRangesOf(x.Partition).Witness.End
	return mirrorcall.Position{Group: x.Group, ID: t.ID, SourceID: t.Mirror.SourceID, Deleted: t.Deleted != nil,
		Doubted: isOpen && x.Offset > unchecked.From || hasMissedExpected,
		Commit:  source.Commit{Topic: t.PlainName(), Partition: x.Partition, Offset: x.Offset, Metadata: x.Metadata, Share: x.Share}}
}

// uncheckedFrom has the first offset of each partition of a link whose unchecked records wait for an operator.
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
