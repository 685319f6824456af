package topics

import (
	"context"
	"fmt"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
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

// mirrorLine is empty for other topics.
func (t DescribedTopic) mirrorLine() string {
	if t.MirrorOf == "" {
		return ""
	}
	return fmt.Sprintf("Mirror:              of link %s; it takes no writes until `holdfast mirror promote --link %[1]s`\n",
		display.Clean(t.MirrorOf))
}
