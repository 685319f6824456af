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

	"holdfast/internal/config"
	"holdfast/internal/ops/display"
)

// The settings that say what a topic keeps.
const (
	PolicyKey     = "cleanup.policy"
	AgeKey        = "retention.ms"
	SizeKey       = "retention.bytes"
	MinLagKey     = "min.compaction.lag.ms"
	TombstonesKey = "delete.retention.ms"
)

// Settings are those that a topic has.
type Settings struct {
	Values   map[string]string
	Err      error             // why the broker has not told them
	defaults map[string]string // that hold once the topic has no value of its own
}

// SettingsFrom reads what a broker has described.
func SettingsFrom(configs []kadm.Config) Settings {
	s := Settings{Values: map[string]string{}, defaults: map[string]string{}}
	for _, c := range configs {
		if s.Values[c.Key] = "unset"; c.Value != nil {
			s.Values[c.Key] = *c.Value
		}
		if c.Key == config.GroupsKey { // it has no default, and "unset" could be a group
			s.Values[c.Key], s.defaults[c.Key] = display.Deref(c.Value), ""
		}
		if c.Key == config.GroupsMaxKey {
			s.defaults[c.Key] = "-1"
		}
		if c.Key == AgeKey { // its built-in default is not among the synonyms
			s.defaults[c.Key] = config.BuiltIn(config.RetentionMsKey)
		}
		for _, other := range c.Synonyms { // the one that counts first
			if other.Source != kmsg.ConfigSourceDynamicTopicConfig && other.Value != nil {
				s.defaults[c.Key] = *other.Value
				if ms, is := config.PolicyIn(map[string]string{other.Key: *other.Value})[config.RetentionMsKey]; is { // from hours
					s.defaults[c.Key] = ms
				}
				break
			}
		}
	}
	return s
}

// SettingsOf asks for the settings of topics. One that is unknown has none.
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

// ByName finds the settings of a topic without a search through all. Those of one that is missing have an error.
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

// IsCompacted reports whether compaction may have left offsets without a record. A count of offsets is then an upper bound.
func (s Settings) IsCompacted() bool { return strings.Contains(s.Values[PolicyKey], "compact") }

// IsCompactedAfter is IsCompacted once the changes are made.
func (s Settings) IsCompactedAfter(changes []kadm.AlterConfig) bool {
	return strings.Contains(s.after(changes)(PolicyKey), "compact")
}

// BecomesCompacted reports whether the changes add compact to the cleanup.policy of a topic that exists.
func (s Settings) BecomesCompacted(changes []kadm.AlterConfig) bool {
	_, known := s.Values[PolicyKey]
	return known && !s.IsCompacted() && s.IsCompactedAfter(changes)
}

// Limit is a new value by which records go that were kept before.
type Limit struct {
	Key    string        // AgeKey, SizeKey or PolicyKey: the field of that name is set. Or a key of retention.groups
	Age    time.Duration // older records go
	Size   int64         // the oldest records of a larger partition go
	Policy string        // it makes the other two count
	Groups []string      // that config.GroupsKey no longer names, or for which config.GroupsMaxKey ends the wait at Age
}

// Losses lists the limits by which the changes delete records, soon and for ever.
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

// sooner lists the delays of compaction that the changes shorten.
func (s Settings) sooner(changes []kadm.AlterConfig) (keys []string) {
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

// idle lists the limits that are set although the topic is only compacted.
func (s Settings) idle(changes []kadm.AlterConfig) (keys []string) {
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

// doubt says why Losses and BecomesCompacted may miss something; nil: they do not.
func (s Settings) doubt(changes []kadm.AlterConfig) error {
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

// after are the values that hold once the changes are made.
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

// NewValue is what a setting has after a change; not ok where that is not known.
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

// itemsOf reads a list as the brokers do.
func itemsOf(text string) []string {
	v, _ := config.ParseValue(config.List, text) // a list has no wrong value
	return v.List
}
