package restoresvc

import (
	"context"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

// planGroupOffsets returns the committed offsets that a restore point has for the group call.Choice.Group, in the
// topics that this cluster has. It changes nothing: the caller commits the offsets as `group seek` does.
func (s *Service) planGroupOffsets(ctx context.Context, call archivecall.Call) (*archivecall.Plan, error) {
	if len(call.Topics) > 0 || call.Restore != (archivecall.RestoreOptions{}) {
		return nil, refuse("a restore of only the offsets of a group takes no topics and no other options")
	}
	if err := s.o.Broker.Confirmer().AwaitCommitted(ctx); err != nil {
		return nil, err
	}
	p := &restorePlanner{s: s, call: call, image: s.o.Quorum.Image()}
	if err := p.choose(ctx); err != nil {
		return nil, err
	}
	topics, isSkipped := p.point.ByID(), map[archive.TopicID]bool{}
	for _, c := range p.point.CommitsOf(call.Choice.Group) {
		t := topics[kafka.TopicID(c.Topic)]
		if t == nil || c.Offset < 0 || isSkipped[t.ID] {
			continue
		}
		here := p.image.Served().TopicByName(t.Name)
		if here != nil && hasSameRecords(here, t) {
			p.GroupOffsets = append(p.GroupOffsets, mirrorsource.Commit{Topic: t.Name, Partition: c.Partition,
				Offset: p.sharedOffset(here, c), Metadata: c.Metadata, Share: c.Share, Unstarted: c.Unstarted})
			continue
		}
		if t.Deleted {
			continue
		}
		x := archivecall.SkippedTopic{Name: t.Name, IsMissing: true,
			Why: "it does not exist here; a restore of the topic also restores the offsets of its groups"}
		if here != nil {
			x.Why = "another topic has its name here, in which the group's offsets would mean other records"
		}
		p.Skipped, isSkipped[t.ID] = append(p.Skipped, x), true
	}
	if len(p.GroupOffsets) == 0 {
		p.addObstacle("this cluster has none of the topics in which point %s has offsets of group %.300q", p.Point.Point, call.Choice.Group)
	}
	records, err := meta.DecodeRecords(p.point.Body.Access)
	if err != nil {
		p.warn("the settings of the group cannot be read from the point: %v", err)
	}
	p.warnOfGroupSettings(slices.DeleteFunc(records, func(r meta.Record) bool {
		setting, is := r.(*meta.Config)
		return !is || setting.Resource.Name != call.Choice.Group
	}))
	return &p.Plan, nil
}

// sharedOffset lowers an offset of the restore point to where the local topic `here` begins to have other records: after
// a forced recovery or promotion since the point, or where an older copy was opened for writes.
func (p *restorePlanner) sharedOffset(here *meta.Topic, c archive.Commit) kafka.Offset {
	shared, isCut := p.image.TruncatedSince(kafka.TopicIDPartition{TopicID: here.ID, Partition: c.Partition}, p.point.Began)
	if !isCut {
		shared = c.Offset
	}
	if m := here.Mirror; m != nil && !m.IsCopying() && here.ID != m.SourceID && m.SourceID == kafka.TopicID(c.Topic) {
		shared = min(shared, max(m.End(c.Partition), 0))
	}
	if shared < c.Offset {
		p.warn("the group was at offset %d in %s-%d, which has other records here from offset %d on; it reads those", c.Offset, here.Name,
			c.Partition, shared)
	}
	return min(c.Offset, shared)
}
