package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/topics"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/plan"
	"holdfast/internal/platform/units"
)

// topicToCompact is a topic whose cleanup.policy includes compact, but which has kept every record because the
// current feature level has no compaction.
type topicToCompact struct {
	Topic string `json:"topic"`
	Bytes int64  `json:"bytes"` // Bytes is the total size of all replicas, or -1 if unknown.
}

// pendingCompaction lists the topics that start to lose records to compaction when an upgrade is finalised, the
// largest first.
type pendingCompaction struct {
	Topics []topicToCompact `json:"topics_that_will_be_compacted,omitempty"`
	// Unknown is the error, if any, because of which Topics may be incomplete.
	Unknown string `json:"compacted_topics_unknown,omitempty"`
}

// findPendingCompaction returns the topics whose cleanup.policy includes compact, if finalising the upgrade would raise
// the cluster to a feature level that turns log compaction on. Otherwise the result is empty. Internal topics are left
// out, because compaction removes only records that are never read again from those topics.
func (a *app) findPendingCompaction(ctx context.Context, adm *kadm.Client, l featureLevels) (s pendingCompaction) {
	if !healthcheck.EnablesCompaction(l.finalized, l.newest) {
		return s
	}
	details, err := adm.ListTopics(ctx)
	var configs kadm.ResourceConfigs
	if err == nil {
		configs, err = adm.DescribeTopicConfigs(ctx, details.Names()...)
	}
	var list []topics.DescribedTopic
	for _, c := range configs {
		if err = display.CmpOr(err, c.Err); strings.Contains(plan.SettingsFrom(c.Configs).Values["cleanup.policy"], "compact") {
			list = append(list, topics.DescribeTopic(details[c.Name], nil, nil))
		}
	}
	if err != nil {
		s.Unknown = err.Error()
	}
	if len(list) > 0 {
		// The error is ignored: a size that cannot be fetched stays nil and is shown as unknown.
		_ = topics.Sizes(ctx, adm, list)
	}
	for _, t := range list {
		s.Topics = append(s.Topics, topicToCompact{t.Topic, *cmp.Or(t.Bytes, new(int64(-1)))})
	}
	slices.SortFunc(s.Topics, func(x, y topicToCompact) int {
		return cmp.Or(cmp.Compare(y.Bytes, x.Bytes), strings.Compare(x.Topic, y.Topic))
	})
	return s
}

// text returns a warning that names all the topics, or only the few largest if `short` is set. It returns "" if
// there are no such topics and the lookup did not fail.
func (s pendingCompaction) text(short bool) string {
	var names []string
	for _, t := range s.Topics {
		size := "size unknown"
		if t.Bytes >= 0 {
			size = units.Size(t.Bytes)
		}
		names = append(names, fmt.Sprintf("%s (%s)", display.Clean(t.Topic), size))
	}
	if s.Unknown != "" {
		names = append(names, fmt.Sprintf("perhaps others, whose settings cannot be read (%s)", display.Clean(s.Unknown)))
	}
	if len(names) == 0 {
		return ""
	}
	list, then := "\n  - "+strings.Join(names, "\n  - "), "\n"
	if short {
		list, then = " "+healthcheck.ListNames(names), ". "
	}
	return "Once the upgrade is finalised, these topics keep only the newest record of each key:" + list + then +
		"To keep the history of one, first run `holdfast topic alter NAME --set cleanup.policy=delete --set retention.ms=-1 " +
		"--set retention.bytes=-1`"
}
