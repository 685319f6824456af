package cutover

import (
	"context"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/protocol/kafka"
)

// overdue returns the topics in which a group has unread records that are older than retention.ms. The source has
// kept those records, perhaps because its deletion is paused, but local retention would delete them right after the
// promotion. A partition whose leader does not reply counts as overdue.
func (l Link) overdue(ctx context.Context, topics []mirrorcall.Topic, s sourceSnapshot) map[string]bool {
	byAge := map[int64][]string{}
	for _, t := range topics {
		if age, err := strconv.ParseInt(t.Settings["retention.ms"], 10, 64); err == nil && age >= 0 && hasPolicy(t.Settings, "delete") {
			byAge[age] = append(byAge[age], t.Name)
		}
	}
	firstYoung := map[string]map[int32]kadm.ListedOffset{}
	for age, names := range byAge {
		listed, _ := kadm.NewClient(l.Conn.Client).ListOffsetsAfterMilli(ctx, max(0, l.Conn.Clock.Now().UnixMilli()-age), names...)
		for _, name := range names {
			firstYoung[name] = listed[name]
		}
	}
	found := map[string]bool{}
	for _, g := range s.groups {
		for _, c := range g.Commits {
			partitions, expires := firstYoung[c.Topic]
			// A group whose offset is below the log start offset has long been inactive, and is ignored.
			if !expires || c.Offset < s.starts.Of(c.Topic, c.Partition) || c.Offset >= s.ends.Of(c.Topic, c.Partition) {
				continue
			}
			if young, told := partitions[int32(c.Partition)]; !told || young.Err != nil || c.Offset < kafka.Offset(young.Offset) {
				found[c.Topic] = true
			}
		}
	}
	return found
}
