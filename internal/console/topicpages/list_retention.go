package topicpages

import (
	"cmp"
	"context"
	"math"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/console"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
)

// retention is what the topic list shows of a topic's cleanup settings. It is zero if they could not be read.
type retention struct {
	Policy         string
	Limit          string // Limit is empty if the policy deletes nothing by age or size.
	WaitsForGroups bool
}

// retentionsOf returns the cleanup settings of those topics whose configs the user may describe.
func retentionsOf(r *console.Request, names []string) map[string]retention {
	ctx, cancel := context.WithTimeout(r.Context(), brokerTimeout)
	defer cancel()
	all := map[string]retention{}
	for _, t := range ops.TopicSettings(ctx, r.Conn.Client, names, "cleanup.policy", "retention.ms", "retention.bytes", config.GroupsKey) {
		values := map[string]string{}
		for _, c := range t.Configs {
			values[c.Key] = display.Deref(c.Value)
		}
		if t.Err == nil {
			all[t.Name] = retentionOf(values)
		}
	}
	return all
}

func retentionOf(values map[string]string) retention {
	x := retention{Policy: cmp.Or(values["cleanup.policy"], "none")}
	if !strings.Contains(x.Policy, "delete") {
		return x
	}
	var limits []string
	if ms, err := strconv.ParseInt(values["retention.ms"], 10, 64); err == nil && ms >= 0 && ms <= math.MaxInt64/int64(time.Millisecond) {
		limits = append(limits, units.Duration(time.Duration(ms)*time.Millisecond))
	}
	if size, err := strconv.ParseInt(values["retention.bytes"], 10, 64); err == nil && size >= 0 && size < math.MaxInt64 {
		limits = append(limits, units.Size(size))
	}
	x.Limit, x.WaitsForGroups = cmp.Or(strings.Join(limits, " or "), "forever"), values[config.GroupsKey] != ""
	return x
}
