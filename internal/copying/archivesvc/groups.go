package archivesvc

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/purgatory"
)

// groupsWait is how long the creation of a restore point waits for a group coordinator. It is longer than a leader
// election plus the loading of the coordinator's state.
const groupsWait = 20 * time.Second

// groups fetches the committed offsets from all group coordinators. If a coordinator does not reply, its groups
// keep their offsets from the previous restore point, so a restored consumer may repeat records but skips none.
// `silent` counts the __consumer_offsets partitions without a reply, and `since` maps each of their groups to the
// previous point's start time.
func (s *Service) groups(ctx context.Context, a archivestore.Archive) (all []archive.Group, silent int, since map[string]kafka.Timestamp,
	_ error) {
	offsets := s.o.Quorum.Image().TopicByName(kafka.OffsetsTopic)
	if offsets == nil {
		return nil, 0, nil, nil
	}
	pending, since := map[kafka.PartitionIndex]bool{}, map[string]kafka.Timestamp{}
	for _, p := range offsets.Partitions {
		pending[p.Index] = true
	}
	for began := s.now(); ; {
		all = append(all, s.fetchCommitted(ctx, pending)...)
		if len(pending) == 0 || s.now().Sub(began) >= groupsWait || !s.wait(ctx, requestPause/4, nil) {
			break
		}
	}
	if newest := newestStored(s.o.Quorum.Image()); len(pending) > 0 && newest != nil {
		last, err := a.Point(ctx, newest.ID)
		// If the previous restore point is damaged, the new point has no offsets for these groups and is marked
		// incomplete.
		if err != nil && !archivestore.IsDamage(err) {
			return nil, 0, nil, fmt.Errorf("read the offsets of the last point: %w", err)
		}
		for i := 0; last != nil && i < len(last.Body.Groups); i++ {
			if g := last.Body.Groups[i]; pending[groupsvc.PartitionOf(g.Name, len(offsets.Partitions))] {
				all, since[g.Name] = append(all, g), last.Began
			}
		}
	}
	slices.SortFunc(all, func(x, y archive.Group) int { return strings.Compare(x.Name, y.Name) })
	return all, len(pending), since, nil
}

// shareSettleMillis is how long after a log truncation a leader may still need to adjust a share group's state to
// the truncated log.
const shareSettleMillis = 5000

// clampToTruncations lowers committed offsets in partitions that were truncated after the offsets were read,
// because the restore point has different records after the truncation offset. Offsets count as read when the point
// began, unless `since` has a time for the group.
func clampToTruncations(point *archive.Point, since map[string]kafka.Timestamp, image *meta.Image) {
	for _, g := range point.Body.Groups {
		for i := range g.Commits {
			c := &g.Commits[i]
			id := kafka.TopicIDPartition{TopicID: kafka.TopicID(c.Topic), Partition: c.Partition}
			readAt := cmp.Or(since[g.Name], point.Began)
			if c.Share {
				readAt -= shareSettleMillis
			}
			if cut, isCut := image.TruncatedSince(id, readAt); isCut {
				c.Offset = min(c.Offset, cut)
			}
		}
	}
}

// fetchCommitted requests the committed offsets of the __consumer_offsets partitions in `pending`. It removes from
// `pending` each partition whose coordinator replied.
func (s *Service) fetchCommitted(ctx context.Context, pending map[kafka.PartitionIndex]bool) (all []archive.Group) {
	byLeader, image := map[kafka.BrokerID][]meta.Partition{}, s.o.Quorum.Image()
	for _, p := range image.TopicByName(kafka.OffsetsTopic).Partitions {
		if pending[p.Index] {
			byLeader[p.Leader] = append(byLeader[p.Leader], p)
		}
	}
	var mu sync.Mutex
	ctx, cancel := s.withTimeout(ctx, groupsWait/2)
	defer cancel()
	parallel.Entries(byLeader, func(to kafka.BrokerID, shards []meta.Partition) {
		for _, p := range shards {
			answer := s.call(ctx, to, archivecall.Call{Kind: archivecall.GetGroups, Number: int64(p.Index), Metadata: image.Offset()})
			mu.Lock()
			if answer.Error == nil {
				all = append(all, answer.Groups...)
				delete(pending, p.Index)
			}
			mu.Unlock()
		}
	})
	return all
}

// localGroups returns the committed offsets stored in one __consumer_offsets partition. It first waits for the
// caller's metadata offset, so that this coordinator knows of every log truncation that the caller knows of.
func (s *Service) localGroups(ctx context.Context, call archivecall.Call) (all []archive.Group, _ error) {
	ctx, cancel := s.withTimeout(ctx, groupsWait/10)
	defer cancel()
	if err := s.o.Broker.AwaitApplied(ctx, call.Metadata); err != nil {
		return nil, err
	}
	index := kafka.PartitionIndex(call.Number)
	outcome := groupsvc.Await(ctx, func(w *purgatory.Waiter) *groupsvc.Ticket { return s.o.Groups.Committed(w, index) })
	if outcome.Code != kafka.ErrNone {
		return nil, outcome.Code
	}
	for _, x := range outcome.Value.([]group.Committed) {
		if len(all) == 0 || all[len(all)-1].Name != x.Group {
			all = append(all, archive.Group{Name: x.Group, Commits: []archive.Commit{}})
		}
		g := &all[len(all)-1]
		if len(x.ShareTopics) > 0 {
			g.ShareTopics = x.ShareTopics
			continue
		}
		g.Commits = append(g.Commits, archive.Commit{Topic: archive.TopicID(x.TopicID), Partition: x.Partition, Offset: x.Offset,
			Metadata: x.Metadata, Share: x.Share, Unstarted: x.Unstarted})
	}
	return all, nil
}
