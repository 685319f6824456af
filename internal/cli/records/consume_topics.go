package records

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/units"
)

// checkPartitions refuses a partition that a topic does not have.
func (c *consuming) checkPartitions(t kadm.TopicDetail) error {
	for _, p := range c.o.partitions {
		if _, ok := t.Partitions[p]; !ok {
			return failure.Usagef("-p %d: topic %s has %s", p, t.Topic, units.Plural(len(t.Partitions), "partition"))
		}
	}
	return nil
}

// topics checks that the topics exist, or finds those that match.
func (c *consuming) topics(ctx context.Context, adm *kadm.Client, wanted []string) ([]string, error) {
	if !c.o.regex {
		details, err := adm.ListTopicsWithInternal(ctx, wanted...)
		if err != nil {
			return nil, err
		}
		for _, name := range wanted {
			if command.IsPattern(name) {
				return nil, failure.WithFix(fmt.Errorf("%q is not the name of a topic", name),
					"To read all topics that match a regular expression, use --regex, as in --regex 'orders.*'.")
			}
			if err := details[name].Err; err != nil {
				return nil, fmt.Errorf("topic %s: %w", name, err)
			}
			if err := c.checkPartitions(details[name]); err != nil {
				return nil, err
			}
		}
		return wanted, nil
	}
	details, err := adm.ListTopics(ctx)
	if err != nil {
		return nil, err
	}
	matched := map[string]bool{}
	for _, w := range wanted {
		re, err := regexp.Compile("^(?:" + w + ")$")
		if err != nil {
			return nil, failure.Usagef("-r %s: %v", w, err)
		}
		for name := range details {
			matched[name] = matched[name] || re.MatchString(name)
		}
	}
	maps.DeleteFunc(matched, func(_ string, ok bool) bool { return !ok })
	if len(matched) == 0 {
		fix := "`holdfast topic list` shows what exists."
		for _, w := range wanted {
			if hint := command.RegexHint(w, details.Names()); hint != "" {
				fix = hint
			}
		}
		return nil, failure.WithFix(fmt.Errorf("no topic matches %v", wanted), "%s", fix)
	}
	names := slices.Sorted(maps.Keys(matched))
	for _, name := range names {
		if err := c.checkPartitions(details[name]); err != nil {
			return nil, err
		}
	}
	return names, nil
}
