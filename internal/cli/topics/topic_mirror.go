package topics

import (
	"context"
	"fmt"
	"slices"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
)

// mirrorLinks has the link of each topic that is a mirror, and the phase of each that a way back has closed. They are empty
// where the cluster does not tell: it is older, is not Holdfast, or this login may not describe it.
func (a *App) mirrorLinks(ctx context.Context) (links, closed map[string]string) {
	ctx, cancel := context.WithTimeout(ctx, ops.SilenceMax)
	defer cancel()
	links, closed = map[string]string{}, map[string]string{}
	all, _ := ops.Mirrors(ctx, a.Conn, "")
	for _, l := range all.Links {
		for _, t := range l.Topics {
			if t.IsCopying() {
				links[t.Name] = l.Name
			}
			if t.Back.IsClosed() {
				closed[t.Name] = string(t.Back.Phase)
			}
		}
	}
	return links, closed
}

// describeMirrors asks for the links only if a leader has said that it leads a mirror, or a topic may be closed.
func (a *App) describeMirrors(ctx context.Context, list []DescribedTopic) {
	hasCopies := slices.ContainsFunc(list, DescribedTopic.isCopied)
	if !hasCopies && !slices.ContainsFunc(list, DescribedTopic.mayBeClosed) {
		return
	}
	links, closed := a.mirrorLinks(ctx)
	isRestoring := hasCopies && a.archiveOutline(ctx).Restoring > 0
	for i := range list {
		t := &list[i]
		t.MirrorOf, t.Closed = links[t.Topic], closed[t.Topic]
		t.Restoring = t.isCopied() && t.MirrorOf == "" && isRestoring // the link of a restore is in no list
	}
}

// mayBeClosed: closing begins a new leader epoch in every partition.
func (t DescribedTopic) mayBeClosed() bool {
	return !slices.ContainsFunc(t.Partitions, func(p describedPartition) bool { return p.LeaderEpoch == 0 })
}

func (t DescribedTopic) isCopied() bool {
	return slices.ContainsFunc(t.Partitions, func(p describedPartition) bool { return p.isMirror })
}

// mirrorLine is empty for other topics.
func (t DescribedTopic) mirrorLine() string {
	if t.Restoring {
		return "Restore:             it is being restored, and takes no writes until that ends; see `holdfast archive status`\n"
	}
	if t.Closed != "" {
		return fmt.Sprintf("Closed:              %s to its source by `holdfast mirror move-back`; it takes no writes here\n", t.Closed)
	}
	if t.MirrorOf == "" {
		return ""
	}
	return fmt.Sprintf("Mirror:              of link %s; it takes no writes until `%s`\n", display.Clean(t.MirrorOf),
		shell.Holdfast("mirror promote").With("--link", t.MirrorOf))
}

// guardMovedGroups tells what becomes of the offsets that groups have in mirrors, which the source may lack. It refuses to lose
// them unasked. A cluster that does not tell its mirrors stops no deletion.
func (o *topicDelete) guardMovedGroups(ctx context.Context, names []string, isKept bool) error {
	ctx, cancel := context.WithTimeout(ctx, keepingMax)
	defer cancel()
	all, _ := ops.Mirrors(ctx, o.Conn, "")
	for _, l := range all.Links {
		var mirrors []string
		for _, t := range l.Topics {
			if t.Phase == "mirror" && slices.Contains(names, t.Name) {
				mirrors = append(mirrors, t.Name)
			}
		}
		if len(mirrors) == 0 {
			continue
		}
		a, err := ops.CallLink(ctx, o.Conn, mirrorcall.Call{Kind: mirrorcall.AskPositions, Link: l.Name, Topics: mirrors})
		var groups []string
		for _, p := range a.Positions {
			groups = append(groups, p.Group)
		}
		who := fmt.Sprintf("these groups have offsets in %s: %s", display.SomeNames(mirrors),
			display.Clean(display.SomeNames(slices.Compact(groups))))
		if err != nil {
			who = "groups may have offsets in " + display.SomeNames(mirrors)
		}
		show := commandHere(o.App, "mirror offsets", l.Name)
		switch {
		case err == nil && len(groups) == 0:
		case isKept:
			o.Say("%s. While the deleted mirror is kept, a new copy gets them, and `%s` shows those that the source needs", who, show)
		case o.now:
			o.Say("warning: %s. They go with the mirror; before that, `%s` shows those that the source needs", who, show)
		default:
			return failure.WithFix(fmt.Errorf("the deletion of a mirror would be final, and %s", who),
				"Nothing was deleted. Save those that the source or a new copy needs with `%s`, and then add --now.", show)
		}
	}
	return nil
}
