package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/topics"
	"holdfast/internal/cluster/verdict"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/plan"
)

// shrinking is a topic that has asked for compaction, and has kept every record so far.
type shrinking struct {
	Topic string `json:"topic"`
	Bytes int64  `json:"bytes"` // of all replicas; -1: not known
}

// shrinks are the topics that lose records when an upgrade is finalised, the largest first.
type shrinks struct {
	Topics []shrinking `json:"topics_that_will_be_compacted,omitempty"`
	// Unknown says why the list may be incomplete.
	Unknown string `json:"compacted_topics_unknown,omitempty"`
}

// shrinking finds them. The topics of the brokers themselves lose nothing that anybody reads.
func (a *app) shrinking(ctx context.Context, adm *kadm.Client, l featureLevels) (s shrinks) {
	if !verdict.BringsCompaction(l.inForce, l.newest) {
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
		_ = topics.Sizes(ctx, adm, list) // a size that is unknown stays nil
	}
	for _, t := range list {
		s.Topics = append(s.Topics, shrinking{t.Topic, *cmp.Or(t.Bytes, new(int64(-1)))})
	}
	slices.SortFunc(s.Topics, func(x, y shrinking) int {
		return cmp.Or(cmp.Compare(y.Bytes, x.Bytes), strings.Compare(x.Topic, y.Topic))
	})
	return s
}

// text names all of them, or with short the largest; it is empty where there is nothing to say.
func (s shrinks) text(short bool) string {
	var names []string
	for _, t := range s.Topics {
		size := "size unknown"
		if t.Bytes >= 0 {
			size = display.BytesText(t.Bytes)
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
		list, then = " "+verdict.Some(names), ". "
	}
	return "Once the upgrade is finalised, these topics keep only the newest record of each key:" + list + then +
		"To keep the history of one, first run `holdfast topic alter NAME --set cleanup.policy=delete --set retention.ms=-1 " +
		"--set retention.bytes=-1`"
}
