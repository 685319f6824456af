package mirror

import (
	"context"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/coord"
	"holdfast/internal/coordinator/share"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/source"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/purgatory"
)

// A share group that lacks a subscription here would begin at "latest" when its worker comes, and skip the jobs before that.

// subscribe copies all subscriptions of the groups that read any of a standby's topics, also one that does not exist yet. It comes
// first in a round: jobs are copied at once, and offsets only at its end. It returns the groups that have not taken them.
func (k *keeper) subscribe(ctx context.Context, l meta.Link, groups []source.Group) (listed []mirrorcall.Note, _ error) {
	pattern, err := mirrorcall.ParsePattern(l.Pattern)
	if err != nil {
		return nil, err
	}
	image := k.s.o.Quorum.Image().Served()
	isCopied := func(name string) bool {
		t := image.TopicByName(name)
		return pattern.Chooses(name, source.Topic{}) && (t == nil || t.Mirror.IsStandby() && t.Mirror.Link == l.Name)
	}
	call := mirrorcall.Call{Kind: mirrorcall.CopyGroups, Link: l.Name}
	for _, g := range groups {
		if slices.ContainsFunc(g.Queues, isCopied) {
			call.Commits = append(call.Commits, source.Group{Name: g.Name, Queues: g.Queues})
		}
	}
	for _, moved := range k.s.commit(ctx, call) {
		if moved.Error != nil {
			listed = append(listed, mirrorcall.Note{Group: moved.Group, Partition: -1, Error: *moved.Error})
		}
	}
	return listed, nil
}

// subscribe gives groups that move the topics in which they get no offset. With unbegun, groups that have none at all move too.
func (x *settling) subscribe(ctx context.Context, list []mirrorcall.Settled, all []source.Group, moved []string,
	unbegun bool) []mirrorcall.Settled {
	call := mirrorcall.Call{Kind: mirrorcall.RaiseHere, Link: x.link, DryRun: x.dryRun}
	for i := range all {
		g := &all[i]
		if awaited := x.awaited(g); len(awaited) > 0 && (slices.Contains(moved, g.Name) || unbegun && len(g.Commits) == 0) {
			call.Commits = append(call.Commits, source.Group{Name: g.Name, Queues: awaited})
		}
	}
	for i, m := range x.s.commit(ctx, call) {
		var settled *mirrorcall.Settled
		if list, settled = settledIn(list, m.Group); m.Error != nil {
			settled.Left = append(settled.Left, *source.Errorf(m.Error.Cause,
				"it would skip the jobs in %s that come before its first worker: %s", call.Commits[i].Queues[0], m.Error.Text))
			continue
		}
		settled.Awaited = call.Commits[i].Queues
	}
	return list
}

// awaited are the topics that a share group reads, but for the link's own in which it has offsets.
func (x *settling) awaited(g *source.Group) []string {
	image, arrives := x.s.o.Quorum.Image().Served(), map[string]bool{}
	for _, c := range g.Commits {
		t := image.TopicByName(c.Topic)
		arrives[c.Topic] = t != nil && t.Mirror != nil && t.Mirror.Link == x.link
	}
	return slices.DeleteFunc(slices.Clone(g.Queues), func(topic string) bool { return arrives[topic] })
}

// inherit is at the coordinator.
func (s *Service) inherit(ctx context.Context, group string, topics []string) *source.Error {
	topics = slices.DeleteFunc(slices.Clone(topics), func(name string) bool { return len(name) > share.NameMax })
	for tries := 1; ; tries++ {
		outcome := s.outcome(ctx, func(w *purgatory.Waiter) *coord.Ticket { return s.o.Groups.InheritShares(w, group, topics) })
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
			return source.Errorf(source.Failed, "store its subscriptions here: %v", code)
		}
	}
}
