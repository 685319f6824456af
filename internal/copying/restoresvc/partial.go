package restoresvc

import (
	"cmp"
	"context"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// checkCopies warns of planned topics that were partial copies or mirrors. Such a topic may be all that is left,
// and may have been in use for years. It therefore blocks the restore only if it hides a more complete original in
// the archive.
func (p *restorePlanner) checkCopies(ctx context.Context) error {
	all := p.point.ByID()
	var topics []*archive.Topic
	for _, restored := range p.topics {
		// A topic that was being restored is already refused as incomplete.
		if t := all[restored.SourceID]; !t.IsBeingRestored() {
			topics = append(topics, t)
		}
	}
	hiding, err := p.point.HidingCopies(ctx, p.s.o.Clock, topics)
	if err != nil {
		return err
	}
	const fix = "choose that one with --point or --time, or take the copy with --allow-incomplete"
	for _, t := range topics {
		switch isRefused := hiding[t.ID] && !p.call.Restore.AllowIncomplete; {
		case isRefused && t.IsPartial():
			p.addObstacle("topic %s in point %s began as a copy that was never completed, and an earlier point may have all of its "+
				"original; %s", t.Name, p.Point.Point, fix)
		case isRefused:
			p.addObstacle("topic %s in point %s was a mirror, and an earlier point has more of its source; %s", t.Name, p.Point.Point, fix)
		case t.IsPartial():
			p.warn("topic %s began as a copy that was never completed, so it may lack records of its original", t.Name)
		case t.IsMirror():
			p.warn("topic %s was a mirror, so the point has only what had been copied from its source. So it is with "+
				"schemas: `holdfast schema check TOPIC` finds missing ones", t.Name)
		}
	}
	return nil
}

// isPartialCopyOf reports whether the local topic `here` is a partial copy or mirror that may lack records which
// the restore point has for `t`.
func isPartialCopyOf(here *meta.Topic, t *archive.Topic) bool {
	m := here.Mirror
	if !m.IsPartial() && !m.IsCopying() || here.ID == kafka.TopicID(t.ID) {
		return false
	}
	hasAllOfIt := m.IsPartial() && !m.MayLackSourceRecords() && m.SourceID == kafka.TopicID(t.ID)
	return !hasAllOfIt
}

// adviseUndelete suggests `topic undelete` if the topic `t` is deleted but not purged yet. The suggestion includes
// the topic id if the name is ambiguous, for example with the copy left by a cancelled restore.
func (p *restorePlanner) adviseUndelete(t *archive.Topic) {
	kept := slices.Collect(p.image.DeletedAs(t.Name))
	i := slices.IndexFunc(kept, func(deleted *meta.Topic) bool { return deleted.ID == kafka.TopicID(t.ID) })
	if i < 0 {
		return
	}
	command, first := shell.Holdfast("topic undelete", t.Name), ""
	if len(kept) > 1 || kept[i].Deleted.Reused {
		command = command.With("--id=" + kept[i].ID.String()) // Use "=", because an id may begin with a dash.
	}
	if p.image.TopicByName(t.Name) != nil {
		command = command.With("--as=" + cmp.Or(p.call.Restore.As, t.Name+"-undeleted"))
	} else if kept[i].Deleted.Reused {
		command, first = command.With("--force"), ". Another topic has had its name since: stop that topic's clients first"
	}
	p.warn("topic %s is deleted and still kept: `%s` brings it back at once, as it was when it was deleted%s", t.Name, command, first)
}

// markIncomplete adds to `command` the restored topics that remain incomplete even with all records from the
// restore point, because the backed-up topic was itself incomplete or a partial copy.
func (s *Service) markIncomplete(ctx context.Context, point *archivestore.ChosenPoint, x restoreProgress,
	command *controller.EndRestore) error {
	image, all := s.o.Quorum.Image(), point.ByID()
	var mirrors []*archive.Topic
	copies := map[archive.TopicID]kafka.TopicID{}
	for _, opened := range x.topics {
		here := image.TopicByID(opened.ID)
		if here == nil || all[here.Mirror.SourceID] == nil {
			continue
		}
		switch t := all[here.Mirror.SourceID]; {
		case t.IsIncomplete():
			command.FromIncomplete = append(command.FromIncomplete, here.ID)
		case t.IsPartial():
			command.FromPartial = append(command.FromPartial, here.ID)
		case t.IsMirror():
			mirrors, copies[t.ID] = append(mirrors, t), here.ID
		}
	}
	hiding, err := point.HidingCopies(ctx, s.o.Clock, mirrors)
	if err != nil && !command.Force {
		return err
	}
	for _, t := range mirrors {
		// If the store fails, assume a partial copy, because `archive finish` does not wait for the store.
		if hiding[t.ID] || err != nil {
			command.FromPartial = append(command.FromPartial, copies[t.ID])
		}
	}
	return nil
}
