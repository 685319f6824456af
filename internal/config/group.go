package config

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// These are the keys of the per-group settings for the consumer protocol.
const (
	GroupSessionKey   = "consumer.session.timeout.ms"
	GroupHeartbeatKey = "consumer.heartbeat.interval.ms"
)

var groupIndex = newIndex([]Key{
	{Name: GroupSessionKey, Type: Int, Default: "45000", Rule: atLeast(1), Importance: Medium, Dynamic: true, Travel: copied,
		Broker: []Synonym{{Name: "group." + GroupSessionKey, Unit: 1}},
		Doc:    "How long a member with group.protocol=consumer may be silent before its partitions go to others."},
	{Name: GroupHeartbeatKey, Type: Int, Default: "5000", Rule: atLeast(1), Importance: Medium, Dynamic: true, Travel: copied,
		Broker: []Synonym{{Name: "group." + GroupHeartbeatKey, Unit: 1}},
		Doc:    "How often a member with group.protocol=consumer sends a heartbeat."},
	{Name: "consumer.assignment.interval.ms", Type: Int, Default: "1000", Rule: atLeast(0), Dynamic: true, Ignored: ownAssignments,
		Doc: "Kafka's shortest time between two assignments of a consumer group."},
	{Name: "share.assignment.interval.ms", Type: Int, Default: "1000", Rule: atLeast(0), Dynamic: true, Ignored: noAssignor,
		Doc: "Kafka's shortest time between two assignments of a share group."},
	{Name: "streams.assignment.interval.ms", Type: Int, Default: "1000", Rule: atLeast(0), Dynamic: true, Ignored: ownAssignments,
		Doc: "Kafka's shortest time between two assignments of a streams group."},
	{Name: "streams.assignor.name", Type: String, Default: "sticky", Dynamic: true, Ignored: stickyOnly,
		Doc: "The assignor that Kafka uses for a streams group."},
	{Name: "streams.rack.aware.assignment.tags", Type: List, Dynamic: true, Ignored: stickyOnly,
		Doc: "The client tags by which Kafka spreads the standby tasks of a streams group."},
}, shareGroupTable, streamsGroupTable)

const ownAssignments = "the coordinator decides by itself when it computes an assignment"

// GroupKeys returns the definitions of all per-group settings, sorted by name.
func GroupKeys() []Key { return slices.Clone(groupIndex.keys) }

// GroupKey returns the definition of the per-group setting with the given name, and whether the setting exists.
func GroupKey(name string) (Key, bool) { return groupIndex.find(name) }

// Group holds the effective settings of one group that uses the consumer protocol (KIP-848).
type Group struct {
	SessionTimeout, HeartbeatInterval time.Duration
}

// GroupInForce returns the effective settings of a group with the given overrides. Each override is clamped to this
// broker's bounds, which may differ from the bounds that the controller had when it accepted the value.
func (b *Broker) GroupInForce(overrides map[string]string) Group {
	session := millis(b.groupBounds(GroupSessionKey).effective(overrides, GroupSessionKey))
	heartbeat := millis(b.groupBounds(GroupHeartbeatKey).effective(overrides, GroupHeartbeatKey))
	return Group{SessionTimeout: session, HeartbeatInterval: heartbeatWithin(session, heartbeat)}
}

// heartbeatWithin returns the heartbeat interval to use. An interval that is not shorter than the session timeout
// would expire every member, so a third of the session timeout is returned instead.
func heartbeatWithin(session, heartbeat time.Duration) time.Duration {
	if heartbeat >= session {
		return max(session/3, time.Millisecond)
	}
	return heartbeat
}

// groupBounds returns the broker's default, minimum and maximum for a numeric per-group setting.
func (b *Broker) groupBounds(key string) Bounded {
	c, s := &b.ConsumerGroups, &b.ShareGroups
	switch key {
	case GroupSessionKey:
		return Bounded{Default: c.Session.Milliseconds(), Min: c.MinSession.Milliseconds(), Max: c.MaxSession.Milliseconds()}
	case GroupHeartbeatKey:
		return Bounded{Default: c.Heartbeat.Milliseconds(), Min: c.MinHeartbeat.Milliseconds(), Max: c.MaxHeartbeat.Milliseconds()}
	case ShareSessionKey:
		return s.SessionMs
	case ShareHeartbeatKey:
		return s.HeartbeatMs
	case ShareLockKey:
		return s.LockMs
	case ShareDeliveryLimitKey:
		return s.DeliveryLimit
	case ShareInFlightKey:
		return s.InFlightLimit
	case ShareBackoffKey:
		return shareBackoff
	case ShareBackoffMaxKey:
		return shareBackoffMax
	case StreamsSessionKey:
		return b.StreamsGroups.SessionMs
	case StreamsHeartbeatKey:
		return b.StreamsGroups.HeartbeatMs
	case StreamsStandbysKey:
		return b.StreamsGroups.Standbys
	case StreamsDelayKey:
		return b.StreamsGroups.DelayMs
	}
	return Bounded{}
}

// boundKeys returns the keys of the broker settings that bound a per-group setting. For share.X they are
// group.share.min.X and group.share.max.X.
func boundKeys(key string) (least, most string) {
	kind, what, _ := strings.Cut(key, ".")
	return "group." + kind + ".min." + what, "group." + kind + ".max." + what
}

// ResolveGroup validates a change of a group's settings from `before` to `after`, and returns the settings in the
// form to store. Only changed values are checked against the bounds, so a stored value never prevents the removal
// of a setting. A returned error is a *ValueError.
func (b *Broker) ResolveGroup(before, after map[string]string) (map[string]string, error) {
	stored := maps.Clone(after)
	var changed []string
	for _, name := range slices.Sorted(maps.Keys(after)) {
		if old, was := before[name]; was && old == after[name] {
			continue
		}
		text, err := b.parseGroupSetting(name, after[name])
		if err != nil {
			return nil, err
		}
		stored[name], changed = text, append(changed, name)
	}
	for _, name := range slices.Backward(changed) {
		if err := b.checkHeartbeat(name, stored); err != nil {
			return nil, err
		}
	}
	return stored, nil
}

// checkHeartbeat returns an error if the setting `changed` is a session timeout or a heartbeat interval, and the
// resulting interval is not shorter than the resulting timeout.
func (b *Broker) checkHeartbeat(changed string, stored map[string]string) error {
	asked := func(key string) int64 {
		if ms, err := strconv.ParseInt(stored[key], 10, 32); err == nil {
			return ms
		}
		return b.groupBounds(key).Default
	}
	for _, kind := range []string{"consumer", "share", "streams"} {
		keys := []string{kind + ".session.timeout.ms", kind + ".heartbeat.interval.ms"}
		if session, heartbeat := asked(keys[0]), asked(keys[1]); slices.Contains(keys, changed) && heartbeat >= session {
			return &ValueError{Key: changed, Value: stored[changed], Cause: fmt.Sprintf(
				"the heartbeat interval (%d ms) must be shorter than the session timeout (%d ms)", heartbeat, session)}
		}
	}
	return nil
}

// parseGroupSetting validates the value of a per-group setting against the broker's limits, and returns the
// canonical form to store.
func (b *Broker) parseGroupSetting(name, text string) (string, error) {
	k, known := groupIndex.find(name)
	if !known {
		return "", unknownGroupKey(name)
	}
	v, err := k.Parse(text)
	prefix := b.ShareGroups.DeadLetterPrefix
	switch {
	case err != nil:
		return "", err
	case k.Type == Bool:
		return strconv.FormatBool(v.Bool), nil
	case name == DeadLetterTopicKey && v.Text != "" && !strings.HasPrefix(v.Text, prefix):
		return "", k.refuse(text, fmt.Sprintf("the name of a dead letter topic has to begin with %q, as in %s; the brokers' %s sets this",
			prefix, clip(prefix+v.Text), DeadLetterPrefixKey))
	case k.Type == String, k.Ignored != "":
		return v.Text, nil
	}
	if bounds := b.groupBounds(name); v.Int < bounds.Min || v.Int > bounds.Max {
		if name == StreamsStandbysKey {
			return "", k.refuse(text, fmt.Sprintf("expected at most %d; the brokers' %s sets this bound",
				bounds.Max, streamsMaxStandbysKey))
		}
		least, most := boundKeys(name)
		return "", k.refuse(text, fmt.Sprintf("expected %d to %d; the brokers' %s and %s set these bounds",
			bounds.Min, bounds.Max, least, most))
	}
	return strconv.FormatInt(v.Int, 10), nil
}

// unknownGroupKey returns the error for an unknown per-group setting. For settings that exist only in Kafka, the
// error explains why Holdfast lacks them.
func unknownGroupKey(name string) *ValueError {
	switch {
	case name == "auto.offset.reset":
		return &ValueError{Key: name, Cause: "a consumer sets that itself; a share group has " + ShareResetKey}
	case name == "share.assignor.offload.enable":
		return &ValueError{Key: name, Cause: "not supported: " + noAssignor}
	case name == "consumer.assignor.offload.enable", name == "streams.assignor.offload.enable":
		return &ValueError{Key: name, Cause: "not supported: " + ownAssignments}
	case name == "streams.num.warmup.replicas", name == "streams.acceptable.recovery.lag", name == "streams.task.offset.interval.ms":
		return &ValueError{Key: name, Cause: "not supported: " + stickyOnly}
	}
	return groupIndex.unknown("group", name)
}

// DescribeGroup returns the DescribeConfigs entries of a group with the given overrides, sorted by name. Settings
// without effect appear where they are set.
func (b *Broker) DescribeGroup(overrides map[string]string) []Described {
	g, s, t := b.GroupInForce(overrides), b.ShareGroupInForce(overrides), b.StreamsGroupInForce(overrides)
	numbers := map[string]int64{
		GroupSessionKey: g.SessionTimeout.Milliseconds(), GroupHeartbeatKey: g.HeartbeatInterval.Milliseconds(),
		ShareSessionKey: s.SessionTimeout.Milliseconds(), ShareHeartbeatKey: s.HeartbeatInterval.Milliseconds(),
		ShareLockKey: s.LockDuration.Milliseconds(), ShareDeliveryLimitKey: int64(s.DeliveryLimit),
		ShareInFlightKey: int64(s.InFlightLimit), StreamsStandbysKey: int64(t.Standbys),
		StreamsSessionKey: t.SessionTimeout.Milliseconds(), StreamsHeartbeatKey: t.HeartbeatInterval.Milliseconds(),
	}
	list := make([]Described, 0, len(groupIndex.keys))
	for _, k := range groupIndex.keys {
		var competing []Competing
		if text, ok := overrides[k.Name]; ok {
			competing = append(competing, Competing{Name: k.Name, Value: &text, Source: SourceGroup})
		} else if k.Ignored != "" {
			continue
		}
		ofDefault := k.Name
		for _, synonym := range k.Broker {
			competing, ofDefault = append(competing, b.competing(synonym.Name)...), synonym.Name
		}
		competing = append(competing, Competing{Name: ofDefault, Value: new(k.Default), Source: SourceDefault})
		d := k.describe(competing, false)
		if inForce, ok := numbers[k.Name]; ok {
			d.Value = new(strconv.FormatInt(inForce, 10))
		}
		list = append(list, d)
	}
	return list
}
