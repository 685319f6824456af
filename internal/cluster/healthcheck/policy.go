package healthcheck

import (
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Policy returns checks about invalid, contradictory or removed settings, suspended deletion, and defaults on which the
// brokers disagree. An invalid setting is a problem, and the others are warnings.
func Policy(settings *config.Broker, image *meta.Image, ofTopics map[kafka.TopicID][]config.InvalidSetting) (list []finding.Finding) {
	for _, d := range settings.InvalidSettings() {
		list = append(list, finding.InvalidSetting.New(d.String()))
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
		list = append(list, finding.InvalidSetting.New(describeInvalid(invalid)))
	}
	if len(contradicting) > 0 {
		list = append(list, finding.ContradictingSettings.New(describeInvalid(contradicting)))
	}
	if why := settings.DeletionPauseReason(); why != "" {
		c := finding.DeletionPaused.New("retention, compaction and the expiry of offsets are paused: " + why)
		if policy.IsDeletionHeld(image) {
			c = finding.DeletionHeld.New(c.Text)
		}
		list = append(list, c)
	}
	// Until defaults are stored, the command line compares the brokers' settings itself.
	if defaults := policy.Read(image); defaults.Stored != nil {
		for _, line := range defaults.Differences() {
			list = append(list, finding.DefaultsDiffer.New(line))
		}
	}
	return append(list, removedSettings(image)...)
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

// addOnce adds a cluster-wide finding, unless another broker has already reported the same message.
func (h *Health) addOnce(c finding.Finding) {
	label := c.Kind.Check
	if c.Kind == finding.NeedsAllReplicas { // Older commands rely on the name of this check.
		label = "replication factor"
	}
	c.Text = label + ": " + c.Text
	if !slices.ContainsFunc(h.Findings, func(f finding.Finding) bool { return f.Text == c.Text }) {
		h.Findings = append(h.Findings, c)
	}
}
