package console

import (
	"context"
	"time"

	"holdfast/internal/serving/report"
)

// mirrorLinksTTL is how long the list of mirror links is cached. It is long because loading the list queries every
// leader of a mirror topic.
const mirrorLinksTTL = 10 * time.Second

// LinkOf returns the name of the mirror link that copies records into a topic. It returns "" for an ordinary topic,
// while the links are not known, and if the user may not describe the cluster.
func LinkOf(r *Request, topic string) string {
	if !r.SeesCluster() {
		return ""
	}
	links, _ := CachedIfReady(r, "links", mirrorLinksTTL, func(ctx context.Context) (map[string]string, error) {
		all, err := report.MirrorsRoute.Read(ctx, r.Reports())
		links := map[string]string{}
		for _, l := range all.Links {
			for _, t := range l.Topics {
				if t.IsCopying() {
					links[t.Name] = l.Name
				}
			}
		}
		return links, err
	}) // The error is ignored, because the doctor's findings on the topic page already report when the mirror links are unknown.
	return links[topic]
}
