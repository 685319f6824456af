package console

import (
	"context"
	"time"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/serving/admin"
)

// linksKeptFor is long, because every leader of a mirror is asked.
const linksKeptFor = 10 * time.Second

// LinkOf names the link that copies into a topic. It is empty for an ordinary one, and while that is not known.
// Only a user who may describe the cluster learns of links.
func LinkOf(r *Request, topic string) string {
	if !r.SeesCluster() {
		return ""
	}
	links, _ := CachedIfReady(r, "links", linksKeptFor, func(ctx context.Context) (map[string]string, error) {
		all, err := Planned[mirrorcall.Links](ctx, r, admin.MirrorsRoute)
		links := map[string]string{}
		for _, l := range all.Links {
			for _, t := range l.Topics {
				if t.IsCopying() {
					links[t.Name] = l.Name
				}
			}
		}
		return links, err
	}) // the doctor's findings on the topic's page say when links are not known
	return links[topic]
}
