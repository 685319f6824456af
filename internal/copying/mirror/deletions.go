package mirror

import (
	"context"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/coord"
	"holdfast/internal/coordinator/share"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/purgatory"
)

// HasStandby reports whether the deletion of a group's offsets may concern a loss window. It asks nobody.
func (s *Service) HasStandby() bool {
	for l := range s.o.Quorum.Image().Links() {
		if l.Pattern != "" {
			return true
		}
	}
	return false
}

// DeleteOffsets makes a call that deletes offsets of a group in some topics, or with nil in all. If those belong to a standby,
// the metadata says so first: after a fail-over, the group would begin wherever auto.offset.reset puts it.
func (s *Service) DeleteOffsets(ctx context.Context, group string, topics []string,
	call func(*purgatory.Waiter) *coord.Ticket) coord.Outcome {
	links, code := s.standbysOf(ctx, group, topics)
	if code == kafka.ErrNone {
		code = s.noteDeleted(ctx, group, links)
	}
	if code == kafka.ErrNone && ctx.Err() != nil { // its client has given up, and may have built on that
		code = kafka.ErrRequestTimedOut
	}
	if code != kafka.ErrNone {
		return coord.Outcome{Code: code}
	}
	outcome := s.outcome(ctx, call)
	// Again, for a round may have found the offsets in place in between.
	if code = s.noteDeleted(ctx, group, links); code != kafka.ErrNone {
		return coord.Outcome{Code: code}
	}
	return outcome
}

// standbysOf lists the links in whose topics a group has offsets here.
func (s *Service) standbysOf(ctx context.Context, group string, only []string) (links []string, _ kafka.ErrorCode) {
	image := s.o.Quorum.Image().Served()
	var read []*meta.Topic
	offsets := s.outcome(ctx, func(w *purgatory.Waiter) *coord.Ticket {
		return s.o.Groups.Fetch(w, "", wire.OffsetFetchRequestGroup{Group: group}, false, true)
	})
	if offsets.Code != kafka.ErrNone {
		return nil, offsets.Code
	}
	for _, t := range offsets.Value.(wire.OffsetFetchResponseGroup).Topics {
		read = append(read, image.TopicByName(t.Topic))
	}
	shares := s.outcome(ctx, func(w *purgatory.Waiter) *coord.Ticket { return s.o.Groups.ShareStates(w, group) })
	if shares.Code != kafka.ErrNone {
		return nil, shares.Code
	}
	for _, x := range shares.Value.([]share.State) {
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
		if l == nil || l.Pattern == "" || image.FeatureLevel() < meta.LevelCutover { // an older controller does not know the command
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
