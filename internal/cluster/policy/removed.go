package policy

// A topic setting whose removal makes records expire sooner stays in force for a while, as a meta.RemovedSetting.
// Code that acts on a topic's retention must therefore not read meta.Topic.Configs, but call InForce or a function of
// this file.

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/shell"
)

// RemovedPrefix, followed by the key of a removed setting, names a read-only entry in a topic's DescribeConfigs
// response. The entry has the value in force, while the setting itself is described with its default.
const RemovedPrefix = "holdfast.removed."

const (
	cleanupKey    = "cleanup.policy"
	ageKey        = "retention.ms"
	sizeKey       = "retention.bytes"
	minLagKey     = "min.compaction.lag.ms"
	maxLagKey     = "max.compaction.lag.ms"
	tombstonesKey = "delete.retention.ms"
)

// MayOutlastRemoval reports whether a topic setting can stay in force after its removal.
func MayOutlastRemoval(key string) bool {
	return slices.Contains([]string{cleanupKey, ageKey, sizeKey, minLagKey, tombstonesKey, config.GroupsKey, config.RemoteStorageKey}, key)
}

// retentionOf resolves the valid overrides that decide which records a topic keeps. Unlike TopicInForce, it returns
// the real limits while deletion is paused.
func retentionOf(b *config.Broker, overrides map[string]string) config.Topic {
	valid := map[string]string{maxLagKey: strconv.FormatInt(math.MaxInt64, 10)}
	for key, value := range overrides {
		if (MayOutlastRemoval(key) || key == config.RemoteDeleteKey) && config.ValidateTopic(map[string]string{key: value}) == nil {
			valid[key] = value
		}
	}
	settings, _ := config.ResolveTopic(b, valid) // Each value is valid, and the lags cannot contradict each other.
	return settings
}

// Protecting returns those of the `removed` settings without which a topic with the overrides `remaining` would
// delete more records.
func Protecting(b *config.Broker, remaining, removed map[string]string) map[string]string {
	kept := map[string]string{}
	was := retentionOf(b, merged(remaining, removed))
	for range 2 { // The second pass finds the limits that count only under a removed cleanup.policy.
		for _, c := range DeletesMore(was, retentionOf(b, merged(remaining, kept))) {
			if c.Key == config.RemoteDeleteKey { // That setting takes effect when remote.storage.enable is removed.
				c.Key = config.RemoteStorageKey
			}
			if value, isRemoved := removed[c.Key]; isRemoved {
				kept[c.Key] = value
			}
		}
	}
	return kept
}

func merged(base, over map[string]string) map[string]string {
	all := make(map[string]string, len(base)+len(over))
	maps.Copy(all, base)
	maps.Copy(all, over)
	return all
}

// WithRemoved returns a topic's overrides as if the settings in `removed` were restored.
func WithRemoved(overrides map[string]string, removed []meta.RemovedSetting) map[string]string {
	all := merged(overrides, nil)
	for _, s := range removed {
		all[s.Key] = s.Value
	}
	return all
}

// Overrides returns the topic's own settings in force, which include its removed settings. The caller must not change
// the result.
//
// A removed setting never deletes a record that the described settings keep. For example, a default that was raised
// above a removed limit applies, and a topic that lost cleanup.policy=compact neither expires nor is compacted.
func Overrides(b *config.Broker, t *meta.Topic) map[string]string {
	if len(t.Removed) == 0 {
		return t.Configs
	}
	own, described := merged(t.Configs, nil), retentionOf(b, t.Configs)
	for _, s := range t.Removed {
		larger := func(brokerKey string, limit int64) string {
			return Safer(brokerKey, s.Value, strconv.FormatInt(limit, 10))
		}
		switch s.Key {
		case cleanupKey:
			own[s.Key] = Safer(config.CleanupPolicyKey, s.Value, CleanupOf(described))
		case ageKey:
			own[s.Key] = larger(config.RetentionMsKey, described.RetentionMs)
		case sizeKey:
			own[s.Key] = larger(config.RetentionBytesKey, described.RetentionBytes)
		case tombstonesKey:
			own[s.Key] = larger(config.DeleteRetentionKey, described.DeleteRetentionMs)
		case minLagKey:
			own[s.Key] = larger(config.MinCompactionLagKey, described.MinCompactionLagMs)
			// The maximum lag was validated without the removed minimum, and may be lower.
			_, invalid := b.TopicInForce(own)
			if slices.ContainsFunc(invalid, func(x config.InvalidSetting) bool { return x.Resolved }) {
				own[maxLagKey] = own[s.Key]
			}
		case config.GroupsKey:
			own[s.Key] = string(Groups(t))
		default:
			own[s.Key] = s.Value
		}
	}
	return own
}

// Groups returns the topic's retention.groups in force.
func Groups(t *meta.Topic) config.GroupList {
	names := t.Configs[config.GroupsKey]
	if removed, found := t.RemovedValue(config.GroupsKey); found {
		names += "," + removed
	}
	if names == "" {
		return ""
	}
	return config.ParseGroups(names)
}

// TieringSwitches returns the topic's remote.* settings in force.
func TieringSwitches(t *meta.Topic) config.Tiering {
	switches := config.TieringSwitches(t.Configs)
	if _, found := t.RemovedValue(config.RemoteStorageKey); found { // Only the value true outlasts its removal.
		switches.Enabled = true
	}
	return switches
}

// ApplyRemoved turns the values in a topic's DescribeConfigs response into the values in force: each entry with
// RemovedPrefix replaces the setting that it names.
func ApplyRemoved(described map[string]string) {
	for name, value := range described {
		if key, isRemoved := strings.CutPrefix(name, RemovedPrefix); isRemoved && MayOutlastRemoval(key) {
			described[key] = value
			delete(described, name)
		}
	}
}

// EmptyPolicyWarning returns a warning if a copy of a topic gets these settings and an empty cleanup.policy, and otherwise
// "". The original had that policy in force if its own had just been removed; see Overrides.
func EmptyPolicyWarning(topic string, settings map[string]string) string {
	if value, isSet := settings[cleanupKey]; !isSet || strings.TrimSpace(value) != "" {
		return ""
	}
	return fmt.Sprintf("topic %s gets an empty cleanup.policy, so it never deletes or compacts a record. The original's policy was "+
		"empty, or had just been removed. When the topic is open for writes, choose one, as in `%s`", topic,
		shell.Holdfast("topic alter", topic).With("--set", cleanupKey+"=compact"))
}
