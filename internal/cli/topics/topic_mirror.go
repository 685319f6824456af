package topics

import (
	"context"
	"fmt"
	"slices"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/shell"
)

// mirrorLinks has the link of each topic that is a mirror. It is empty where the cluster does not tell: it is older, is not
// Holdfast, or this login may not describe it.
func (a *App) mirrorLinks(ctx context.Context) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, ops.SilenceMax)
	defer cancel()
	links := map[string]string{}
	all, _ := ops.Mirrors(ctx, a.Conn, "")
	for _, l := range all.Links {
		for _, t := range l.Topics {
			if t.IsCopying() {
				links[t.Name] = l.Name
			}
		}
	}
	return links
}

// describeMirrors asks for the links only if a leader has said that it leads a mirror.
func (a *App) describeMirrors(ctx context.Context, list []DescribedTopic) {
	if !slices.ContainsFunc(list, DescribedTopic.isCopied) {
		return
	}
	links, restores := a.mirrorLinks(ctx), a.archiveOutline(ctx).Restoring
	for i := range list {
		t := &list[i]
		t.MirrorOf = links[t.Topic]
		t.Restoring = t.isCopied() && t.MirrorOf == "" && restores > 0 // the link of a restore is in no list
	}
}

func (t DescribedTopic) isCopied() bool {
	return slices.ContainsFunc(t.Partitions, func(p describedPartition) bool { return p.isMirror })
}

// mirrorLine is empty for other topics.
func (t DescribedTopic) mirrorLine() string {
	if t.Restoring {
		return "Restore:             it is being restored, and takes no writes until that ends; see `holdfast archive status`\n"
	}
	if t.MirrorOf == "" {
		return ""
	}
	return fmt.Sprintf("Mirror:              of link %s; it takes no writes until `%s`\n", display.Clean(t.MirrorOf),
		shell.Holdfast("mirror promote").With("--link", t.MirrorOf))
}
