package archivestore

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
)

// topicSearchLimit is the time limit for finding topics that only other restore points contain.
const topicSearchLimit = 5 * time.Second

// OtherTopics lists non-empty topics that are absent from one restore point but present in other points.
type OtherTopics struct {
	Topics []archivecall.FoundTopic // Topics is sorted by restore point, newest first.
	// Partial is true if more such topics may exist, because some restore points were unreadable or the search
	// timed out.
	Partial bool
}

// SameNameTopics searches all other restore points for topics that have one of `names` but are not in this point.
func (c *ChosenPoint) SameNameTopics(ctx context.Context, now clock.Clock, names map[string]bool) (OtherTopics, error) {
	roll, err := c.Archive.Inventory(ctx)
	if err != nil {
		return OtherTopics{}, err
	}
	return c.search(roll.Points, names).run(ctx, now)
}

// TopicsOnlyIn searches the restore points `points` for topics, of any name, that are not in this point.
func (c *ChosenPoint) TopicsOnlyIn(ctx context.Context, now clock.Clock, points []meta.PointID) (OtherTopics, error) {
	return c.search(points, nil).run(ctx, now)
}

func (c *ChosenPoint) search(points []meta.PointID, names map[string]bool) *topicSearch {
	known := c.ByID()
	return &topicSearch{archive: c.Archive, points: points, names: names, isKnown: func(id kafka.TopicID) bool { return known[id] != nil }}
}

// topicSearch bisects the list of restore points to find the topics that are not known. A topic appears in
// consecutive points, and has a directory in the store if it has records. So for most archives no point has to be
// read, and for the others only a few.
type topicSearch struct {
	archive Archive
	isKnown func(kafka.TopicID) bool
	points  []meta.PointID
	names   map[string]bool // names are the topic names to find; nil means all.

	// unseen has the topics that have a directory in the store, but have not been found in any restore point yet.
	unseen     map[kafka.TopicID]bool
	found      map[archive.TopicID]topicMatch
	digests    map[int]liveTopicsDigest // digests is keyed by the index in `points`.
	unreadable bool
}

type topicMatch struct {
	archivecall.FoundTopic
	index int
}

// liveTopicsDigest is a fingerprint of the topics in one restore point whose names the search is looking for. Topics
// marked as deleted are left out. The search takes equal digests to mean that those names belong to the same topic ids
// in both restore points.
type liveTopicsDigest struct {
	count int
	ids   archive.TopicID // ids is the XOR of all the topic ids.
}

// pointRange is the restore points between two indexes that have already been read.
type pointRange struct{ low, high int }

func (s pointRange) middle() int { return (s.low + s.high) / 2 }

func (s *topicSearch) run(ctx context.Context, now clock.Clock) (OtherTopics, error) {
	stored, err := s.archive.Topics(ctx)
	s.unseen = map[kafka.TopicID]bool{}
	for _, id := range stored {
		if !s.isKnown(id) {
			s.unseen[id] = true
		}
	}
	if err != nil || len(s.unseen) == 0 || len(s.points) == 0 {
		return OtherTopics{}, err
	}
	s.found, s.digests = map[archive.TopicID]topicMatch{}, map[int]liveTopicsDigest{}
	began, last := now.Now(), len(s.points)-1
	err = s.read(ctx, []int{0, last})
	open := slices.DeleteFunc([]pointRange{{0, last}}, s.isSettled)
	for err == nil && len(open) > 0 && now.Since(began) < topicSearchLimit {
		n := min(len(open), readsAtOnce)
		var middles []int
		for _, x := range open[:n] {
			middles = append(middles, x.middle())
			open = append(open, pointRange{x.low, x.middle()}, pointRange{x.middle(), x.high})
		}
		err = s.read(ctx, middles)
		open = slices.DeleteFunc(open[n:], s.isSettled)
	}
	others := OtherTopics{Partial: len(s.unseen) > 0 && (len(open) > 0 || s.unreadable)}
	for _, x := range slices.SortedFunc(maps.Values(s.found), newerFirst) {
		others.Topics = append(others.Topics, x.FoundTopic)
	}
	return others, err
}

func newerFirst(x, y topicMatch) int {
	return cmp.Or(cmp.Compare(y.index, x.index), cmp.Compare(x.Name, y.Name), slices.Compare(x.ID[:], y.ID[:]))
}

// isSettled reports whether the range `x` needs no further search: the range can contain neither a missing topic
// nor a newer restore point of a topic already found.
func (s *topicSearch) isSettled(x pointRange) bool {
	if x.high-x.low <= 1 {
		return true
	}
	for _, t := range s.found {
		if t.index == x.low {
			return false
		}
	}
	low := s.digests[x.low]
	return len(s.unseen) == 0 || s.names != nil && low.count == len(s.names) && low == s.digests[x.high]
}

func (s *topicSearch) read(ctx context.Context, indexes []int) error {
	points := make([]*archive.Point, len(indexes))
	err := parallel.Try(len(indexes), readsAtOnce, func(i int) (err error) {
		if points[i], err = s.archive.Point(ctx, s.points[indexes[i]]); IsDamage(err) {
			return nil
		}
		return err
	})
	for i, p := range points {
		if p == nil {
			s.unreadable = true
			continue
		}
		s.note(indexes[i], p)
	}
	return err
}

func (s *topicSearch) note(index int, p *archive.Point) {
	var h liveTopicsDigest
	for i := range p.Body.Topics {
		t := &p.Body.Topics[i]
		if s.names != nil && !s.names[t.Name] {
			delete(s.unseen, kafka.TopicID(t.ID))
			continue
		}
		if !t.Deleted {
			h.add(t.ID)
		}
		if s.isKnown(kafka.TopicID(t.ID)) || t.Excluded || t.Offsets() == 0 {
			continue
		}
		delete(s.unseen, kafka.TopicID(t.ID))
		if index >= s.found[t.ID].index {
			s.found[t.ID] = topicMatch{FoundTopicOf(t, p.Head), index}
		}
	}
	s.digests[index] = h
}

func (h *liveTopicsDigest) add(id archive.TopicID) {
	h.count++
	for i := range id {
		h.ids[i] ^= id[i]
	}
}

// FoundTopicOf describes the topic `t` as found in the restore point with the header `in`.
func FoundTopicOf(t *archive.Topic, in archive.Head) archivecall.FoundTopic {
	return archivecall.FoundTopic{Name: t.Name, ID: t.ID, Offsets: t.Offsets(), Point: in.Point, Finished: in.Finished}
}
