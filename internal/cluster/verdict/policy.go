package verdict

import (
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Policy says which settings cannot be obeyed as they are written, whether deletion is held, and on which
// defaults the brokers differ. An invalid setting is a problem; the rest are warnings.
func Policy(settings *config.Broker, image *meta.Image, ofTopics map[kafka.TopicID][]config.Doubt) (list []Check) {
	for _, d := range settings.Doubts() {
		list = append(list, Check{Name: "invalid setting", OK: true, Damage: true, Reason: d.String()})
	}
	invalid, contradicting := map[string]config.Doubt{}, map[string]config.Doubt{}
	for id, doubts := range ofTopics {
		switch t := image.Served().TopicByID(id); {
		case t == nil:
		case doubts[0].Resolved: // contradictions come last
			contradicting[t.Name] = doubts[0]
		default:
			invalid[t.Name] = doubts[0]
		}
	}
	if len(invalid) > 0 {
		list = append(list, Check{Name: "invalid setting", OK: true, Damage: true, Reason: firstDoubt(invalid)})
	}
	if len(contradicting) > 0 {
		list = append(list, Check{Name: "contradicting settings", OK: true, Reason: firstDoubt(contradicting)})
	}
	if why := settings.Held(); why != "" {
		c := Check{Name: "deletion", OK: true, Reason: "retention, compaction and the expiry of offsets are paused: " + why}
		if policy.HoldsAll(image) {
			c.Cause = DeletionHeld
		}
		list = append(list, c)
	}
	if defaults := policy.Read(image); defaults.Stored != nil { // before that, the command line asks each broker
		for _, line := range defaults.Differences() {
			list = append(list, Check{Name: "defaults", OK: true, Reason: line})
		}
	}
	return list
}

// firstDoubt names the topics, and says what is wrong with the first one.
func firstDoubt(byTopic map[string]config.Doubt) string {
	names := slices.Sorted(maps.Keys(byTopic))
	if len(names) == 1 {
		return fmt.Sprintf("topic %s: %s", names[0], byTopic[names[0]])
	}
	return fmt.Sprintf("topics %s. %s: %s", Some(names), names[0], byTopic[names[0]])
}

// isOfCluster reports whether every broker would say the same, because the check goes by the metadata alone.
func (c Check) isOfCluster() bool {
	switch c.Name {
	case "defaults", "access rules", "losses", setAside, "moves", "spare copies":
		return true
	}
	return c.Cause == DeletionHeld
}

// addOnce adds the reason of such a check unless another broker has given it.
func (h *Health) addOnce(s Severity, c Check) {
	if r := (Reason{s, c.Name + ": " + c.Reason}); !slices.Contains(h.Reasons, r) {
		h.Reasons = append(h.Reasons, r)
	}
}
