package mirrorsvc

import (
	"context"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/coordinator/sharegroup"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/purgatory"
)

// Subscriptions are copied because a share group that lacks one in this cluster would start at "latest" when its
// first consumer joins, and skip all earlier records.

// subscribe copies all subscriptions of the share groups that read any of a standby's topics, including topics that
// do not exist yet. It runs first in a sync round, because records are copied immediately but offsets only at the
// round's end. It returns a note for each group that failed.
func (k *linkController) subscribe(ctx context.Context, l meta.Link, groups []mirrorsource.Group) (listed []mirrorcall.Note, _ error) {
	pattern, err := mirrorcall.ParsePattern(l.Pattern)
	if err != nil {
		return nil, err
	}
	image := k.s.o.Quorum.Image().Served()
	isCopied := func(name string) bool {
		t := image.TopicByName(name)
		return pattern.Matches(name, mirrorsource.Topic{}) && (t == nil || t.Mirror.IsStandby() && t.Mirror.Link == l.Name)
	}
	call := mirrorcall.Call{Kind: mirrorcall.CopyGroups, Link: l.Name}
	for _, g := range groups {
		if slices.ContainsFunc(g.ShareTopics, isCopied) {
			call.Commits = append(call.Commits, mirrorsource.Group{Name: g.Name, ShareTopics: g.ShareTopics})
		}
	}
	for _, result := range k.s.commit(ctx, call) {
		if result.Error != nil {
			listed = append(listed, mirrorcall.Note{Group: result.Group, Partition: -1, Error: *result.Error})
		}
	}
	return listed, nil
}

// subscribe subscribes the migrated share groups to the topics that they read but get no start offset in. If
// unbegun is true, it also subscribes the share groups that have no offsets at all.
func (x *groupSettingsCopier) subscribe(ctx context.Context, list []mirrorcall.SettingsResult, all []mirrorsource.Group, migrated []string,
	unbegun bool) []mirrorcall.SettingsResult {
	call := mirrorcall.Call{Kind: mirrorcall.RaiseHere, Link: x.link, DryRun: x.dryRun}
	for i := range all {
		g := &all[i]
		if awaited := x.topicsWithoutOffsets(g); len(awaited) > 0 && (slices.Contains(migrated, g.Name) || unbegun && len(g.Commits) == 0) {
			call.Commits = append(call.Commits, mirrorsource.Group{Name: g.Name, ShareTopics: awaited})
		}
	}
	for i, m := range x.s.commit(ctx, call) {
		var settled *mirrorcall.SettingsResult
		if list, settled = resultFor(list, m.Group); m.Error != nil {
			settled.NotCopied = append(settled.NotCopied, *mirrorsource.Errorf(m.Error.Cause,
				"it would skip the jobs in %s that come before its first worker: %s", call.Commits[i].ShareTopics[0], m.Error.Text))
			continue
		}
		settled.Subscribed = call.Commits[i].ShareTopics
	}
	return list
}

// topicsWithoutOffsets returns the topics that a share group reads, except for the link's topics in which the group
// has start offsets.
func (x *groupSettingsCopier) topicsWithoutOffsets(g *mirrorsource.Group) []string {
	image, arrives := x.s.o.Quorum.Image().Served(), map[string]bool{}
	for _, c := range g.Commits {
		t := image.TopicByName(c.Topic)
		arrives[c.Topic] = t != nil && t.Mirror != nil && t.Mirror.Link == x.link
	}
	return slices.DeleteFunc(slices.Clone(g.ShareTopics), func(topic string) bool { return arrives[topic] })
}

// storeSubscriptions stores the subscriptions of a share group on this broker, which is the group's coordinator.
func (s *Service) storeSubscriptions(ctx context.Context, group string, topics []string) *mirrorsource.Error {
	topics = slices.DeleteFunc(slices.Clone(topics), func(name string) bool { return len(name) > sharegroup.NameMax })
	for tries := 1; ; tries++ {
		outcome := s.callCoordinator(ctx, func(w *purgatory.Waiter) *groupsvc.Ticket { return s.o.Groups.InheritShares(w, group, topics) })
		code := outcome.Code
		if code == kafka.ErrNone {
			code = outcome.Value.(kafka.ErrorCode)
		}
		switch {
		case code == kafka.ErrNone:
			return nil
		case code == kafka.ErrGroupIDNotFound:
			return errOtherKind()
		case !isLoading(code) || tries == loadTries || !clock.Wait(ctx, s.o.Clock, retryFirst, nil):
			return mirrorsource.Errorf(mirrorsource.Failed, "store its subscriptions here: %v", code)
		}
	}
}
