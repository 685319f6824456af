package topics

import (
	"fmt"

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
