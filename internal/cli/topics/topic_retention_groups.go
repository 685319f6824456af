package topics

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/plan"
	"holdfast/internal/platform/units"
)

// waitingLine returns the line of `topic describe` that names the groups in retention.groups, or "" if there are
// none.
func (t DescribedTopic) waitingLine() string {
	values := map[string]string{}
	for _, c := range t.Configs {
		values[c.Key] = display.Deref(c.Value)
	}
	policy.ApplyRemoved(values)
	w := plan.ParseRetentionWait(values[config.GroupsKey], values[config.GroupsMaxKey])
	if len(w.Groups) == 0 {
		return ""
	}
	limit := "without a limit"
	if w.Ends {
		limit = "until records are " + units.Duration(w.Max) + " old"
	}
	return fmt.Sprintf("Retention waits for: %s  (%s)\n", plan.GroupsText(w.Groups), limit)
}

// seeksText introduces the `group seek` commands that `topic recover` suggests, and explains why they are needed.
const seeksText = "New records get the offsets of the lost ones. From feature level 19 on, groups that had read further go back by\n" +
	"themselves. Below it they would skip those records, and retention would delete them: after the recovery, stop the\n" +
	"consumers of each group in retention.groups, check these plans, and apply them with --yes:"

// seeksAfter returns `group seek` commands for the groups in retention.groups, so that they skip no records after
// the partition is truncated to the offset truncateAt.
func (a *App) seeksAfter(ctx context.Context, adm *kadm.Client, topic string, partition int32, truncateAt int64) (lines []string) {
	settings, err := plan.SettingsOf(ctx, adm, topic)
	if err = display.CmpOr(err, settings[topic].Err); err != nil {
		a.Talk("warning: cannot tell whether %s has groups in retention.groups, which need a `group seek` afterwards: %v", topic, err)
	}
	for _, s := range plan.CommitsOf(ctx, adm, topic, settings[topic].Waiting().Groups) {
		lines = append(lines, commandHere(a, "group seek", s.Group).
			With("--topic", topic, "-p", partition, "--to", seekTarget(s, partition, truncateAt)).String())
	}
	return lines
}

// seekTarget returns the offset to reset a group to after a truncation to truncateAt, never beyond the group's
// committed offset. If either offset is unknown it returns "start", so that the group rereads the partition.
func seekTarget(s plan.Commits, partition int32, truncateAt int64) string {
	if offset, known := s.Offsets[partition]; known && truncateAt >= 0 {
		return fmt.Sprint(min(offset, truncateAt))
	}
	return "start"
}
