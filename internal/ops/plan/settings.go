package plan

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/ops/display"
)

// The keys of the topic settings that control retention and compaction.
const (
	PolicyKey     = "cleanup.policy"
	AgeKey        = "retention.ms"
	SizeKey       = "retention.bytes"
	MinLagKey     = "min.compaction.lag.ms"
	TombstonesKey = "delete.retention.ms"
)

// Settings holds the settings of a topic that are in force, which may include removed ones.
type Settings struct {
	Values   map[string]string
	Err      error             // Err is the reason why the broker did not return the settings.
	defaults map[string]string // defaults holds the values that apply if the topic's own value is deleted.
	removed  []string          // removed holds the keys of the removed settings.
}

// SettingsFrom builds Settings from a topic's entries in a DescribeConfigs response.
func SettingsFrom(configs []kadm.Config) Settings {
	s := Settings{Values: map[string]string{}, defaults: map[string]string{config.GroupsKey: ""}}
	for _, c := range configs {
		if key, isRemoved := strings.CutPrefix(c.Key, policy.RemovedPrefix); isRemoved {
			s.removed = append(s.removed, key)
		}
		if s.Values[c.Key] = "unset"; c.Value != nil {
			s.Values[c.Key] = *c.Value
		}
		// retention.groups has no default, and the placeholder "unset" could be mistaken for a group name.
		if c.Key == config.GroupsKey {
			s.Values[c.Key] = display.Deref(c.Value)
		}
		if c.Key == config.GroupsMaxKey {
			s.defaults[c.Key] = "-1"
		}
		if c.Key == config.RemoteStorageKey || c.Key == config.RemoteDeleteKey {
			s.defaults[c.Key] = "false"
		}
		if c.Key == AgeKey { // The built-in default of retention.ms is not among the synonyms.
			s.defaults[c.Key] = config.BuiltIn(config.RetentionMsKey)
		}
		for _, other := range c.Synonyms { // The synonyms are ordered by precedence.
			if other.Source != kmsg.ConfigSourceDynamicTopicConfig && other.Value != nil {
				s.defaults[c.Key] = *other.Value
				// Convert a default given in another unit, such as hours, to milliseconds.
				if ms, is := config.PolicyIn(map[string]string{other.Key: *other.Value})[config.RetentionMsKey]; is {
					s.defaults[c.Key] = ms
				}
				break
			}
		}
	}
	policy.ApplyRemoved(s.Values)
	return s
}

// IsRemoved reports whether a client has removed the setting, and it is still in force.
func (s Settings) IsRemoved(key string) bool { return slices.Contains(s.removed, key) }

// SettingsOf fetches the settings of the topics. The entry of an unknown topic has no values, and has Err set.
func SettingsOf(ctx context.Context, adm *kadm.Client, topics ...string) (map[string]Settings, error) {
	configs, err := adm.DescribeTopicConfigs(ctx, topics...)
	if err != nil {
		return nil, err
	}
	all := map[string]Settings{}
	byName := ByName(configs)
	for _, topic := range topics {
		resource := byName(topic)
		s := SettingsFrom(resource.Configs)
		s.Err = resource.Err
		all[topic] = s
	}
	return all, nil
}

// ByName indexes a DescribeConfigs result and returns a function that looks up one topic in it. For a missing
// topic, the function returns an entry with Err set.
func ByName(configs kadm.ResourceConfigs) func(topic string) kadm.ResourceConfig {
	all := make(map[string]kadm.ResourceConfig, len(configs))
	for _, c := range configs {
		all[c.Name] = c
	}
	return func(topic string) kadm.ResourceConfig {
		if c, ok := all[topic]; ok {
			return c
		}
		return kadm.ResourceConfig{Name: topic, Err: kerr.UnknownTopicOrPartition}
	}
}

// IsCompacted reports whether cleanup.policy includes "compact". Offsets may then have no record, so a count of
// offsets is only an upper bound of the records.
func (s Settings) IsCompacted() bool { return strings.Contains(s.Values[PolicyKey], "compact") }

// IsCompactedAfter reports whether cleanup.policy includes "compact" once the changes are applied.
func (s Settings) IsCompactedAfter(changes []kadm.AlterConfig) bool {
	return strings.Contains(s.after(changes)(PolicyKey), "compact")
}

// BecomesCompacted reports whether the changes add "compact" to the cleanup.policy of an existing topic.
func (s Settings) BecomesCompacted(changes []kadm.AlterConfig) bool {
	_, known := s.Values[PolicyKey]
	return known && !s.IsCompacted() && s.IsCompactedAfter(changes)
}

// Limit is a changed setting that makes a topic delete records that it kept before.
type Limit struct {
	// Key is AgeKey, SizeKey, PolicyKey, config.GroupsKey or config.GroupsMaxKey, and determines which other fields
	// are set.
	Key    string
	Age    time.Duration // Age is the new time limit. Older records are deleted.
	Size   int64         // Size is the new limit in bytes. The oldest records of a larger partition are deleted.
	Policy string        // Policy is the new cleanup.policy, which makes the limits of age and size take effect.
	// Groups are the groups removed from retention.groups, or the groups for which retention will wait only up to
	// Age.
	Groups []string
}

// Losses returns the changes that make retention delete more records, soon and irreversibly.
func (s Settings) Losses(changes []kadm.AlterConfig) (list []Limit) {
	after := s.after(changes)
	isLimit := func(key string) bool { return !strings.HasPrefix(after(key), "-") }
	_, described := s.Values[PolicyKey]
	keepsAll := described && after(PolicyKey) == ""
	if keepsAll || after(PolicyKey) == "compact" || !isLimit(AgeKey) && !isLimit(SizeKey) {
		return nil
	}
	for _, c := range changes {
		value, known := s.NewValue(c)
		was, err := strconv.ParseInt(s.Values[c.Name], 10, 64)
		to, err2 := strconv.ParseInt(value, 10, 64)
		lowered := known && err == nil && err2 == nil && to >= 0 && (was < 0 || to < was)
		const spellable = int64(math.MaxInt64 / time.Millisecond)
		switch {
		case c.Name == AgeKey && lowered && to <= spellable:
			list = append(list, Limit{Key: c.Name, Age: time.Duration(to) * time.Millisecond})
		case c.Name == SizeKey && lowered:
			list = append(list, Limit{Key: c.Name, Size: to})
		case c.Name == PolicyKey && known && !strings.Contains(s.Values[c.Name], "delete") && strings.Contains(value, "delete"):
			list = append(list, Limit{Key: c.Name, Policy: value})
		}
	}
	return list
}

// shortenedDelays returns the keys of the compaction delays that the changes shorten.
func (s Settings) shortenedDelays(changes []kadm.AlterConfig) (keys []string) {
	if !s.IsCompactedAfter(changes) {
		return nil
	}
	for _, key := range []string{MinLagKey, TombstonesKey} {
		was, err := strconv.ParseInt(s.Values[key], 10, 64)
		to, err2 := strconv.ParseInt(s.after(changes)(key), 10, 64)
		if err == nil && err2 == nil && to < was {
			keys = append(keys, key)
		}
	}
	return keys
}

// CompactsSooner reports whether the changes lower min.compaction.lag.ms of a compacted topic.
func (s Settings) CompactsSooner(changes []kadm.AlterConfig) bool {
	return slices.Contains(s.shortenedDelays(changes), MinLagKey)
}

// MinLagAfter returns min.compaction.lag.ms once the changes are applied, or 0 if it is unknown.
func (s Settings) MinLagAfter(changes []kadm.AlterConfig) time.Duration {
	ms, _ := strconv.ParseInt(s.after(changes)(MinLagKey), 10, 64)
	return time.Duration(min(max(ms, 0), int64(math.MaxInt64/time.Millisecond))) * time.Millisecond
}

// ineffectiveLimits returns the keys of the retention limits that the changes set although cleanup.policy is only
// "compact".
func (s Settings) ineffectiveLimits(changes []kadm.AlterConfig) (keys []string) {
	if s.after(changes)(PolicyKey) != "compact" {
		return nil
	}
	for _, c := range changes {
		if c.Op == kadm.SetConfig && (c.Name == AgeKey || c.Name == SizeKey) {
			keys = append(keys, c.Name)
		}
	}
	return keys
}

// checkKnown returns an error if a setting is unknown that Losses and BecomesCompacted depend on, so that they may
// miss a loss.
func (s Settings) checkKnown(changes []kadm.AlterConfig) error {
	if s.Err != nil {
		return fmt.Errorf("the settings of the topic: %w", s.Err)
	}
	deciding := []string{PolicyKey, AgeKey, SizeKey}
	for _, c := range changes {
		if !slices.Contains(deciding, c.Name) {
			continue
		}
		if _, known := s.NewValue(c); !known {
			return fmt.Errorf("the default of %s: %w", c.Name, errNoAnswer)
		}
		for _, key := range deciding {
			if value, told := s.Values[key]; !told || value == "unset" {
				return fmt.Errorf("the value of %s: %w", key, errNoAnswer)
			}
		}
	}
	return nil
}

// after returns a function that looks up the value of a setting once the changes are applied.
func (s Settings) after(changes []kadm.AlterConfig) func(key string) string {
	values := map[string]string{}
	for _, c := range changes {
		if value, ok := s.NewValue(c); ok {
			values[c.Name] = value
		}
	}
	return func(key string) string {
		if value, ok := values[key]; ok {
			return value
		}
		return s.Values[key]
	}
}

// NewValue returns the value of a setting after the change c. ok is false if the value is unknown.
func (s Settings) NewValue(c kadm.AlterConfig) (value string, ok bool) {
	switch {
	case c.Op == kadm.DeleteConfig:
		value, ok = s.defaults[c.Name]
		return value, ok
	case c.Value == nil:
		return "", false
	case c.Op == kadm.SetConfig:
		return strings.TrimSpace(*c.Value), true
	case c.Op == kadm.AppendConfig:
		return s.Values[c.Name] + "," + *c.Value, true
	}
	taken := itemsOf(*c.Value)
	left := slices.DeleteFunc(itemsOf(s.Values[c.Name]), func(item string) bool { return slices.Contains(taken, item) })
	return strings.Join(left, ","), true
}

// itemsOf splits a list setting into its items in the same way as the brokers.
func itemsOf(text string) []string {
	v, _ := config.ParseValue(config.List, text) // Parsing a list never fails.
	return v.List
}

// DeletesEvicted reports whether the changes make the brokers delete the records that a topic has evicted to the
// store. That takes both remote.storage.enable=false and remote.log.delete.on.disable=true.
func (s Settings) DeletesEvicted(changes []kadm.AlterConfig) bool {
	switches := func(value func(string) string) config.Tiering {
		return config.TieringSwitches(map[string]string{config.RemoteStorageKey: value(config.RemoteStorageKey),
			config.RemoteDeleteKey: value(config.RemoteDeleteKey)})
	}
	return switches(s.after(changes)).DeletesEvicted() && !switches(s.after(nil)).DeletesEvicted()
}
