package restoresvc

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/mirrorsvc"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

const (
	// trimWait is how long the end of a restore waits for the log start offsets to advance to those of the restore
	// point. While deletion is paused they do not advance, and the logs then begin with offsets that have no
	// records.
	trimWait = 5 * time.Second
	// endLimit is the timeout of one attempt to finish a restore.
	endLimit = 5 * time.Minute
)

// restoreWatcher runs on the active controller, and finishes one restore when all its records are copied.
type restoreWatcher struct {
	s     *Service
	point *archivestore.ChosenPoint
	// copiedAt is when all records were copied. From then on, the restore waits only for log start offsets to
	// advance.
	copiedAt time.Time
}

// restoreProgress is a snapshot of how far the topics of a restore have been copied.
type restoreProgress struct {
	restore    *meta.Restore
	topics     []controller.PromotedTopic
	localNames map[kafka.TopicID]string // localNames maps a topic's id in the restore point to its name in this cluster.
	lacking    []meta.Range
	causes     map[kafka.TopicPartition]*mirrorsource.Error // causes says why a partition lacks records, if known.
	untrimmed  int
}

// progressOf asks the partition leaders how far the restore has come. If a topic is not in `point`, for example
// because the restore point is unreadable, its partitions count as incomplete and end at their current offsets.
func (s *Service) progressOf(ctx context.Context, r *meta.Restore, point map[kafka.TopicID]*archive.Topic) restoreProgress {
	image := s.o.Quorum.Image()
	progress, _ := s.o.Mirrors.Progress(ctx, image, r.Link())
	x := restoreProgress{restore: r, localNames: map[kafka.TopicID]string{}, causes: map[kafka.TopicPartition]*mirrorsource.Error{}}
	for _, t := range topicsOf(image, r) {
		then, promoted := point[t.Mirror.SourceID], controller.PromotedTopic{ID: t.ID}
		if x.localNames[t.Mirror.SourceID] = t.Name; then != nil && !r.NoGroups {
			promoted.Groups, promoted.GroupsMax = then.Settings[config.GroupsKey], then.Settings[config.GroupsMaxKey]
		}
		for _, state := range t.Partitions {
			p, told := progress[kafka.TopicIDPartition{TopicID: t.ID, Partition: state.Index}]
			if !told {
				p.Problem = errNoProgress
			}
			if t.Mirror.IsAttached() {
				promoted.Ends = append(promoted.Ends, attachedEnd(image, state))
				continue
			}
			want := then.Partition(state.Index)
			lacks := meta.Range{Topic: t.Name, Partition: state.Index, From: max(p.End, want.From), To: want.To}
			switch {
			case then == nil:
				lacks.To = kafka.NoOffset
				fallthrough
			case !told || p.End < want.To || p.State == mirrorcall.Diverged:
				x.lacking = append(x.lacking, lacks)
				x.causes[kafka.TopicPartition{Topic: t.Name, Partition: state.Index}] = p.Problem
			case p.Start < want.From:
				x.untrimmed++
			}
			promoted.Ends = append(promoted.Ends, max(want.To, p.End, 0))
		}
		x.topics = append(x.topics, promoted)
	}
	return x
}

// poll ends the restore if all its records are copied, or if all its topics were deleted.
func (e *restoreWatcher) poll(ctx context.Context, r *meta.Restore) (err error) {
	s := e.s
	ctx, cancel := clock.Within(ctx, s.o.Clock, endLimit)
	defer cancel()
	if len(topicsOf(s.o.Quorum.Image(), r)) == 0 {
		_, err := s.o.Quorum.Submit(ctx, controller.EndRestore{Number: r.Number, At: s.o.Broker.Confirmer().Stamp()})
		return err
	}
	if r.Phase == meta.Creating {
		return nil
	}
	if e.point == nil {
		if e.point, err = s.point(ctx, r.Origin); err != nil {
			return err
		}
	}
	x := s.progressOf(ctx, r, e.point.ByID())
	if len(x.lacking) > 0 || e.copiedAt.IsZero() {
		e.copiedAt = s.o.Clock.Now()
	}
	if len(x.lacking) > 0 || x.untrimmed > 0 && s.o.Clock.Since(e.copiedAt) < trimWait {
		return nil
	}
	return s.end(ctx, e.point, x, controller.EndRestore{}, s.o.Quorum.Submit)
}

// Finish implements `archive finish`. It ends a restore early, opens the topics with the records copied so far, and
// returns what they lack. With call.SkipDamage, the restore goes on and skips damaged objects instead.
func (s *Service) Finish(ctx context.Context, call archivecall.Call, submit mirrorsvc.Submit) (a archivecall.Reply, _ error) {
	all := s.o.Quorum.Image().Restores()
	i := slices.IndexFunc(all, func(r *meta.Restore) bool { return r.Number == call.Number && r.IsRunning() })
	if i < 0 {
		return a, refuse("restore %d is not running; see `holdfast archive status`", call.Number)
	}
	// The operator has agreed to give up only damaged records. That holds even if no partition reports damage any more.
	if call.SkipDamage && !call.DryRun {
		a.Shortfall.GoesOn = true
		_, err := submit(ctx, controller.SkipDamage{Number: call.Number})
		return a, err
	}
	command := controller.EndRestore{Force: true}
	// The whole call must take less than a minute.
	bounded, cancel := clock.Within(objects.WithIdleTimeout(ctx, 10*time.Second), s.o.Clock, 35*time.Second)
	defer cancel()
	var topics map[kafka.TopicID]*archive.Topic
	point, err := s.point(bounded, all[i].Origin)
	if err != nil {
		command.Notes = []string{fmt.Sprintf("no group has got its offsets, because the point cannot be read: %v", err)}
		a.Shortfall.ReadError = err.Error()
	} else {
		topics = point.ByID()
	}
	x := s.progressOf(ctx, all[i], topics)
	for _, r := range x.lacking {
		a.Shortfall.Partitions, a.Shortfall.Offsets = a.Shortfall.Partitions+1, a.Shortfall.Offsets+int64(max(r.To-r.From, 0))
		if len(a.Lacking) < archivecall.ItemsMax {
			a.Lacking = append(a.Lacking, x.describeMissing(r))
		}
	}
	if a.Shortfall.GoesOn = call.SkipDamage && point != nil && s.canSkipDamage(x); call.DryRun {
		return a, nil
	}
	command.Lacking = x.lacking[:min(len(x.lacking), controller.ArchiveStep)]
	return a, s.end(ctx, point, x, command, submit)
}

// describeMissing builds the message that tells the operator that the offsets in `r` have not been restored to a
// partition. The message includes the error that blocks the copying, if one is known. If `r` is empty, the message says
// that the offsets from r.From onward may be missing.
func (x restoreProgress) describeMissing(r meta.Range) archivecall.PartitionError {
	text := fmt.Sprintf("offsets %d to %d are not copied", r.From, r.To-1)
	if r.To <= r.From {
		text = fmt.Sprintf("what follows offset %d is not known to be copied", r.From-1)
	}
	if why := x.causes[kafka.TopicPartition{Topic: r.Topic, Partition: r.Partition}]; why != nil {
		text += ": " + why.Text
	} else if r.From < r.To {
		text += " yet, and nothing is known to stop them"
	}
	return archivecall.PartitionError{Topic: r.Topic, Partition: r.Partition,
		Error: objects.Error{Cause: archivecall.Incomplete, Text: text}}
}

// end commits the groups' offsets, and then has the controller end the restore. The offsets come first, because a
// consumer without a committed offset would start at the end of the log. `point` may be nil.
func (s *Service) end(ctx context.Context, point *archivestore.ChosenPoint, x restoreProgress, command controller.EndRestore,
	submit mirrorsvc.Submit) error {
	r := x.restore
	command.Number, command.Topics, command.At = r.Number, x.topics, s.o.Broker.Confirmer().Stamp()
	if point != nil {
		command.Hold = time.Duration(command.At-point.Began) * time.Millisecond
		if err := s.markIncomplete(ctx, point, x, &command); err != nil {
			return err
		}
		isElsewhere := point.Cluster != s.o.Quorum.Image().ClusterID().String()
		if err := s.commitOffsets(ctx, r, groupsOf(point, x, isElsewhere), &command); err != nil {
			return err
		}
		if err := s.keepPause(ctx, point, r, &command, submit); err != nil {
			return err
		}
	}
	s.tellGroupsOfSkipped(r)
	if _, err := submit(ctx, command); err != nil {
		return err
	}
	s.o.Log.Info("restore has ended", "restore", r.Number, "point", r.Point.String(), "topics", len(x.topics), "groups", command.Groups,
		"cut_short", command.Force, "notes", len(command.Notes))
	return nil
}

// groupsOf returns the committed offsets to restore. An incompletely copied partition ends where the missing records begin.
func groupsOf(point *archivestore.ChosenPoint, x restoreProgress, isElsewhere bool) (groups []mirrorsource.Group) {
	if x.restore.NoGroups {
		return nil
	}
	topics, ends := point.ByID(), map[kafka.TopicPartition]kafka.Offset{}
	for _, r := range x.lacking {
		ends[kafka.TopicPartition{Topic: r.Topic, Partition: r.Partition}] = r.From
	}
	shareTopicsOf := shareTopicsFunc(point, x, isElsewhere)
	for _, g := range point.Body.Groups {
		group := mirrorsource.Group{Name: g.Name}
		group.Commits, _ = resumeAt(g, topics, x.localNames, ends)
		if group.ShareTopics = shareTopicsOf(g, len(group.Commits) > 0); len(group.Commits)+len(group.ShareTopics) > 0 {
			groups = append(groups, group)
		}
	}
	return groups
}

// shareTopicsFunc returns a function that selects which topic subscriptions of a share group are restored. A
// restore of selected topics does not bring back a group that has offsets only in other topics. In the cluster that
// made the restore point, it restores no subscription to other topics at all.
func shareTopicsFunc(point *archivestore.ChosenPoint, x restoreProgress, isElsewhere bool) func(g archive.Group, hasOffsets bool) []string {
	restored := map[string]string{}
	for id, t := range point.ByID() {
		if name := x.localNames[id]; name != "" {
			restored[t.Name] = name
		}
	}
	return func(g archive.Group, hasOffsets bool) (names []string) {
		for _, name := range g.ShareTopics {
			if restored[name] != "" || x.restore.All || isElsewhere && (hasOffsets || len(g.Commits) == 0) {
				names = append(names, cmp.Or(restored[name], name))
			}
		}
		return names
	}
}

// commitOffsets commits the restored offsets of the groups. A group that can never accept its offsets gets a note
// in `command`. If a group may accept them later, commitOffsets returns a retriable error, unless the restore is
// ended by force.
func (s *Service) commitOffsets(ctx context.Context, r *meta.Restore, groups []mirrorsource.Group, command *controller.EndRestore) error {
	for i, m := range s.o.Mirrors.HandleCall(ctx, mirrorcall.Call{Kind: mirrorcall.MigrateGroups, Link: r.Link(), Commits: groups},
		nil).CommitResults {
		switch {
		case m.Error == nil && len(m.Higher) > 0:
			h := m.Higher[0]
			command.Notes = append(command.Notes, fmt.Sprintf("group %.300q keeps %s higher here, such as %d in %s-%d",
				m.Group, units.PluralAs(len(m.Higher), "offset that is", "offsets that are"), h.Offset, h.Topic, h.Partition)+
				". If its consumers began during the restore, at \"latest\", they have skipped the records in between")
			fallthrough
		case m.Error == nil:
			// A share group may get only its subscriptions back.
			if len(groups[i].Commits) > 0 {
				command.Groups++
			}
		case m.Error.Cause == mirrorsource.HasMembers, m.Error.Cause == mirrorsource.Refused, command.Force:
			command.Notes = append(command.Notes, fmt.Sprintf("group %.300q has not got its offsets: %s. It was at %s", m.Group,
				m.Error.Text, offsetsText(groups[i].Commits)))
		default:
			return objects.Errorf(archivecall.Retriable, "group %.300q cannot take its offsets yet: %s", m.Group, m.Error.Text)
		}
	}
	return nil
}

// offsetsText formats up to six committed offsets for a `group seek` hint.
func offsetsText(commits []mirrorsource.Commit) string {
	const shown = 6
	if len(commits) == 0 {
		return "the start of its topics"
	}
	var parts []string
	for _, c := range commits[:min(len(commits), shown)] {
		parts = append(parts, fmt.Sprintf("%d in %s-%d", c.Offset, c.Topic, c.Partition))
	}
	if len(commits) > shown {
		parts = append(parts, "and more, which `holdfast archive list --point POINT -O json` shows")
	}
	return strings.Join(parts, ", ")
}
