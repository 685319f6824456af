package doctor

import (
	"context"
	"slices"

	"holdfast/internal/cluster/risk"
	"holdfast/internal/ops"
)

// GroupFacts holds what SurveyWithoutGroups omits, for a page that refreshes those facts less often.
type GroupFacts struct {
	topics  []risk.Topic
	unknown []string
}

// SurveyGroups gathers the facts about the groups of the topics, which it modifies and keeps. Unlike Survey, it reads no
// evicted records.
func SurveyGroups(ctx context.Context, a *ops.Conn, topics []risk.Topic) GroupFacts {
	c := risk.Cluster{Topics: topics}
	addReaders(ctx, a, &c, true)
	return GroupFacts{topics: c.Topics, unknown: c.UnknownOfClients}
}

// AddTo completes a result of SurveyWithoutGroups, which may be newer than the facts.
func (g GroupFacts) AddTo(c *risk.Cluster) {
	topics := byName(c.Topics)
	for _, from := range g.topics {
		// A topic that now has fewer partitions was created again.
		if t := topics[from.Name]; t != nil && len(t.Partitions) >= len(from.Partitions) {
			t.RetentionMs, t.RetentionBytes, t.Waiting = from.RetentionMs, from.RetentionBytes, from.Waiting
			t.Readers, t.Missed, t.ShareGroups = slices.Clone(from.Readers), slices.Clone(from.Missed), slices.Clone(from.ShareGroups)
		}
	}
	c.UnknownOfClients = append(c.UnknownOfClients, g.unknown...)
}
