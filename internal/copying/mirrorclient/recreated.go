package mirrorclient

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/listing"
)

// At a Holdfast source, a group whose topic was recreated reads the new topic from its start, although it has no offset
// there. A copy does not know of the earlier topic, so the group gets the log start offsets as if it had committed them.

// recreatedTopics returns the unstarted partitions of the topics in which the group has no offset at all. In its other
// topics, resume.WithMissing applies.
func recreatedTopics(g *mirrorsource.Group, told *kmsg.OffsetFetchResponseGroup) listing.Unstarted {
	all, err := listing.UnstartedIn(told)
	if err != nil {
		g.Error, g.Pending = failure("ask the source where group "+g.Name+" begins", err), nil
	}
	for _, c := range g.Commits {
		delete(all, c.Topic)
	}
	for _, topic := range g.Pending {
		delete(all, topic)
	}
	return all
}

// addImpliedOffsets gives each group the log start offsets of its partitions.
func (s *Source) addImpliedOffsets(ctx context.Context, groups map[*mirrorsource.Group]listing.Unstarted) error {
	counts := map[string]int{}
	for _, topics := range groups {
		for topic, partitions := range topics {
			counts[topic] = max(counts[topic], len(partitions))
		}
	}
	starts, err := s.Offsets(ctx, mirrorsource.Start, counts)
	if err != nil {
		return err
	}
	for g, topics := range groups {
		for _, topic := range slices.Sorted(maps.Keys(topics)) {
			for index, start := range starts[topic] {
				c := mirrorsource.Commit{Topic: topic, Partition: kafka.PartitionIndex(index), Offset: start}
				if start == kafka.NoOffset {
					g.Pending = nil
					g.Error = mirrorsource.Errorf(mirrorsource.NoLeader, "it begins at the start of %s-%d, which the source does not tell",
						topic, index)
					continue
				}
				g.Commits = append(g.Commits, c)
			}
		}
	}
	return nil
}
