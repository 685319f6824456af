package healthcheck

import (
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Policy returns checks about invalid or contradictory settings, suspended deletion, and defaults on which the
// brokers disagree. An invalid setting is a problem, and the others are warnings.
func Policy(settings *config.Broker, image *meta.Image, ofTopics map[kafka.TopicID][]config.InvalidSetting) (list []Check) {
	for _, d := range settings.InvalidSettings() {
		list = append(list, Check{Name: "invalid setting", OK: true, Damage: true, Reason: d.String()})
	}
	invalid, contradicting := map[string]config.InvalidSetting{}, map[string]config.InvalidSetting{}
	for id, problems := range ofTopics {
		switch t := image.Served().TopicByID(id); {
		case t == nil:
		case problems[0].Resolved: // Contradictions are sorted last, so this topic has no invalid setting.
			contradicting[t.Name] = problems[0]
		default:
			invalid[t.Name] = problems[0]
		}
	}
	if len(invalid) > 0 {
		list = append(list, Check{Name: "invalid setting", OK: true, Damage: true, Reason: describeInvalid(invalid)})
	}
	if len(contradicting) > 0 {
		list = append(list, Check{Name: "contradicting settings", OK: true, Reason: describeInvalid(contradicting)})
	}
	if why := settings.DeletionPauseReason(); why != "" {
		c := Check{Name: "deletion", OK: true, Reason: "retention, compaction and the expiry of offsets are paused: " + why}
		if policy.IsDeletionHeld(image) {
			c.Cause = DeletionHeld
		}
		list = append(list, c)
	}
	// Until defaults are stored, the command line compares the brokers' settings itself.
	if defaults := policy.Read(image); defaults.Stored != nil {
		for _, line := range defaults.Differences() {
			list = append(list, Check{Name: "defaults", OK: true, Reason: line})
		}
	}
	return list
}

// describeInvalid returns a message that lists the topics with bad settings, and explains the error of the first
// topic.
func describeInvalid(byTopic map[string]config.InvalidSetting) string {
	names := slices.Sorted(maps.Keys(byTopic))
	if len(names) == 1 {
		return fmt.Sprintf("topic %s: %s", names[0], byTopic[names[0]])
	}
	return fmt.Sprintf("topics %s. %s: %s", ListNames(names), names[0], byTopic[names[0]])
}

// isClusterWide reports whether the check depends only on the metadata, so that every broker reports the same
// result.
func (c Check) isClusterWide() bool {
	switch c.Name {
	case "defaults", "access rules", "losses", setAside, "moves", minISRHeadroom:
		return true
	}
	return c.Cause == DeletionHeld
}

// addOnce adds the message of a cluster-wide check, unless another broker has already reported the same message.
func (h *Health) addOnce(s Severity, c Check) {
	if c.Name == minISRHeadroom {
		c.Name = "replication factor"
	}
	if r := (Reason{s, c.Name + ": " + c.Reason}); !slices.Contains(h.Reasons, r) {
		h.Reasons = append(h.Reasons, r)
	}
}
