package topicpages

import (
	"context"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/serving/admin"
)

// linksKeptFor is long, because every leader of a mirror is asked.
const linksKeptFor = 10 * time.Second

// linkOf names the link that copies into a topic. It is empty for an ordinary one, and while that is not known.
// It needs the right to describe the cluster.
func linkOf(r *console.Request, t topic) string {
	links, _ := console.CachedIfReady(r, "links", linksKeptFor, func(ctx context.Context) (map[string]string, error) {
		all, err := console.Planned[mirrorcall.Links](ctx, r, admin.MirrorsRoute)
		links := map[string]string{}
		for _, l := range all.Links {
			for _, t := range l.Topics {
				if t.IsCopying() {
					links[t.Name] = l.Name
				}
			}
		}
		return links, err
	}) // the doctor's findings on the page say when links are not known
	return links[t.name]
}
