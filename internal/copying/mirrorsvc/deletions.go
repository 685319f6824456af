package mirrorsvc

import (
	"context"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/coordinator/sharegroup"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/purgatory"
)

// HasStandby reports whether any link is a standby, in which case deleting a group's committed offsets may affect
// the standby's replication lag (RPO). It reads only local metadata.
func (s *Service) HasStandby() bool {
	for l := range s.o.Quorum.Image().Links() {
		if l.Pattern != "" {
			return true
		}
	}
	return false
}

// DeleteOffsets runs `call`, which deletes the committed offsets of a group in the given topics, or in all topics
// if topics is nil. If a standby copies those offsets, the deletion is first recorded in the metadata, because
// after a failover the group would start wherever auto.offset.reset puts it.
func (s *Service) DeleteOffsets(ctx context.Context, group string, topics []string,
	call func(*purgatory.Waiter) *groupsvc.Ticket) groupsvc.Outcome {
	links, code := s.standbysOf(ctx, group, topics)
	if code == kafka.ErrNone {
		code = s.noteDeleted(ctx, group, links)
	}
	// The client has stopped waiting, and may already rely on the deletion not happening.
	if code == kafka.ErrNone && ctx.Err() != nil {
		code = kafka.ErrRequestTimedOut
	}
	if code != kafka.ErrNone {
		return groupsvc.Outcome{Code: code}
	}
	outcome := s.callCoordinator(ctx, call)
	// Record the deletion again: a sync round may have found the offsets still in place in the meantime, and
	// cleared the first entry.
	if code = s.noteDeleted(ctx, group, links); code != kafka.ErrNone {
		return groupsvc.Outcome{Code: code}
	}
	return outcome
}

// standbysOf returns the standby links in whose topics the group has local committed offsets or share-partition
// state. If `only` is not nil, only those topics count.
func (s *Service) standbysOf(ctx context.Context, group string, only []string) (links []string, _ kafka.ErrorCode) {
	image := s.o.Quorum.Image().Served()
	var read []*meta.Topic
	offsets := s.callCoordinator(ctx, func(w *purgatory.Waiter) *groupsvc.Ticket {
		return s.o.Groups.Fetch(w, "", wire.OffsetFetchRequestGroup{Group: group}, false, true)
	})
	if offsets.Code != kafka.ErrNone {
		return nil, offsets.Code
	}
	for _, t := range offsets.Value.(wire.OffsetFetchResponseGroup).Topics {
		read = append(read, image.TopicByName(t.Topic))
	}
	shares := s.callCoordinator(ctx, func(w *purgatory.Waiter) *groupsvc.Ticket { return s.o.Groups.ShareStates(w, group) })
	if shares.Code != kafka.ErrNone {
		return nil, shares.Code
	}
	for _, x := range shares.Value.([]sharegroup.State) {
		read = append(read, image.TopicByID(x.TopicID))
	}
	for _, t := range read {
		if t != nil && t.Mirror.IsStandby() && (only == nil || slices.Contains(only, t.Name)) && !slices.Contains(links, t.Mirror.Link) {
			links = append(links, t.Mirror.Link)
		}
	}
	return links, kafka.ErrNone
}

func (s *Service) noteDeleted(ctx context.Context, group string, links []string) kafka.ErrorCode {
	image := s.o.Quorum.Image()
	x := controller.Omitted{Subject: subjectOf(mirrorcall.Note{Group: group, Partition: -1}), Cause: meta.OmittedDeleted,
		Text: "offsets of it were deleted here"}
	for _, name := range links {
		l := image.Link(name)
		if l == nil || l.Pattern == "" {
			continue
		}
		if _, err := s.submit(ctx, controller.NoteOmissions{Link: name, Pattern: l.Pattern, Omitted: []controller.Omitted{x}}); err != nil {
			s.o.Log.Warn("the deletion of a standby's offsets could not be noted, so the client has to ask again", "link", name,
				"group", group, "error", err)
			return kafka.ErrCoordinatorNotAvailable
		}
	}
	return kafka.ErrNone
}
