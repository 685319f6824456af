package topics

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/shell"
)

// mirrorLinks returns two maps by topic name: the link of each mirror, and the failback phase of each topic that a
// failback has closed for writes. Both are empty if the cluster is an older version, is not Holdfast, or denies
// this user the request.
func (a *App) mirrorLinks(ctx context.Context) (links, closed map[string]string) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(a.AnswerTimeout, ops.TimeoutOverhead))
	defer cancel()
	links, closed = map[string]string{}, map[string]string{}
	all, _ := ops.Mirrors(ctx, a.Conn, "")
	for _, l := range all.Links {
		for _, t := range l.Topics {
			if t.IsCopying() {
				links[t.Name] = l.Name
			}
			if t.Failback.IsClosed() {
				closed[t.Name] = string(t.Failback.Phase)
			}
		}
	}
	return links, closed
}

// describeMirrors fills in the mirror, failback and restore state of the topics. It queries the links only if a
// leader has reported a mirror partition, or if a failback may have closed a topic.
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
		// A restore copies through an internal link, which the list of links omits.
		t.Restoring = t.isCopied() && t.MirrorOf == "" && isRestoring
	}
}

// mayBeClosed reports whether a failback may have closed the topic. Closing bumps the leader epoch of every
// partition, so a partition in epoch 0 rules it out.
func (t DescribedTopic) mayBeClosed() bool {
	return !slices.ContainsFunc(t.Partitions, func(p describedPartition) bool { return p.LeaderEpoch == 0 })
}

func (t DescribedTopic) isCopied() bool {
	return slices.ContainsFunc(t.Partitions, func(p describedPartition) bool { return p.isMirror })
}

// mirrorLine returns the line of `topic describe` for a topic that is a mirror, is being restored or is closed by a
// failback. It returns "" for other topics.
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
