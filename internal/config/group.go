package config

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The settings of a single group.
const (
	GroupSessionKey   = "consumer.session.timeout.ms"
	GroupHeartbeatKey = "consumer.heartbeat.interval.ms"
)

var groupIndex = newIndex([]Key{
	{Name: GroupSessionKey, Type: Int, Default: "45000", Rule: atLeast(1), Importance: Medium, Dynamic: true,
		Broker: []Synonym{{Name: "group." + GroupSessionKey, Unit: 1}},
		Doc:    "How long a member with group.protocol=consumer may be silent before its partitions go to others."},
	{Name: GroupHeartbeatKey, Type: Int, Default: "5000", Rule: atLeast(1), Importance: Medium, Dynamic: true,
		Broker: []Synonym{{Name: "group." + GroupHeartbeatKey, Unit: 1}},
		Doc:    "How often a member with group.protocol=consumer sends a heartbeat."},
})

// GroupKeys returns the settings of a group, sorted by name.
func GroupKeys() []Key { return slices.Clone(groupIndex.keys) }

// GroupKey looks a group setting up.
func GroupKey(name string) (Key, bool) { return groupIndex.find(name) }

// Group holds the settings of one group of the consumer protocol.
type Group struct {
	SessionTimeout, HeartbeatInterval time.Duration
}

// GroupInForce returns the settings of a group with these overrides. Brokers may have other bounds than
// the controller had when it accepted a value: the nearest bound counts then.
func (b *Broker) GroupInForce(overrides map[string]string) Group {
	c := &b.ConsumerGroups
	g := Group{SessionTimeout: c.Session, HeartbeatInterval: c.Heartbeat}
	if d, set := groupValue(overrides, GroupSessionKey); set {
		g.SessionTimeout = max(c.MinSession, min(d, c.MaxSession))
	}
	if d, set := groupValue(overrides, GroupHeartbeatKey); set {
		g.HeartbeatInterval = max(c.MinHeartbeat, min(d, c.MaxHeartbeat))
	}
	if g.HeartbeatInterval >= g.SessionTimeout { // every member would expire between two heartbeats
		g.HeartbeatInterval = max(g.SessionTimeout/3, time.Millisecond)
	}
	return g
}

// groupValue reads what ResolveGroup has written.
func groupValue(overrides map[string]string, key string) (d time.Duration, set bool) {
	text, set := overrides[key]
	if !set {
		return 0, false
	}
	ms, err := strconv.ParseInt(text, 10, 32)
	return millis(ms), err == nil
}

// ResolveGroup judges a change of a group's settings, and returns them as they are stored. Only values that
// change are held against the bounds, so that whatever is stored can be removed. The error is a *ValueError.
func (b *Broker) ResolveGroup(before, after map[string]string) (map[string]string, error) {
	stored, changed := maps.Clone(after), ""
	for _, name := range slices.Sorted(maps.Keys(after)) {
		if old, was := before[name]; was && old == after[name] {
			continue
		}
		ms, err := b.ConsumerGroups.parse(name, after[name])
		if err != nil {
			return nil, err
		}
		stored[name], changed = strconv.FormatInt(ms, 10), name
	}
	session, heartbeat := b.ConsumerGroups.Session, b.ConsumerGroups.Heartbeat
	if d, set := groupValue(stored, GroupSessionKey); set {
		session = d
	}
	if d, set := groupValue(stored, GroupHeartbeatKey); set {
		heartbeat = d
	}
	if changed != "" && heartbeat >= session {
		return nil, &ValueError{Key: changed, Value: stored[changed], Cause: fmt.Sprintf(
			"the heartbeat interval (%d ms) must be shorter than the session timeout (%d ms)",
			heartbeat.Milliseconds(), session.Milliseconds())}
	}
	return stored, nil
}

// parse reads the value of a group's setting, in milliseconds, and holds it against the broker's bounds.
func (c *ConsumerGroups) parse(name, text string) (int64, error) {
	k, known := groupIndex.find(name)
	if !known {
		return 0, unknownOfGroup(name)
	}
	v, err := k.Parse(text)
	if err != nil {
		return 0, err
	}
	least, most := c.MinSession, c.MaxSession
	if name == GroupHeartbeatKey {
		least, most = c.MinHeartbeat, c.MaxHeartbeat
	}
	if d := millis(v.Int); d < least || d > most {
		what := strings.TrimPrefix(name, "consumer.")
		return 0, k.refuse(text, fmt.Sprintf("expected %d to %d; the brokers' group.consumer.min.%s and "+
			"group.consumer.max.%s set these bounds", least.Milliseconds(), most.Milliseconds(), what, what))
	}
	return v.Int, nil
}

// unknownOfGroup says why a group has no such setting here, although it may have one in Kafka.
func unknownOfGroup(name string) *ValueError {
	switch kind, _, _ := strings.Cut(name, "."); {
	case kind == "share", kind == "streams", strings.HasPrefix(name, "errors.deadletterqueue."):
		return &ValueError{Key: clip(name), Cause: notGroups}
	case name == "consumer.assignment.interval.ms", name == "consumer.assignor.offload.enable":
		return &ValueError{Key: name, Cause: "not supported: the coordinator decides by itself when it computes an assignment"}
	}
	return groupIndex.unknown("group", name)
}

// DescribeGroup describes every setting of a group with these overrides, sorted by name.
func (b *Broker) DescribeGroup(overrides map[string]string) []Described {
	g := b.GroupInForce(overrides)
	inForce := map[string]time.Duration{GroupSessionKey: g.SessionTimeout, GroupHeartbeatKey: g.HeartbeatInterval}
	var list []Described
	for _, k := range groupIndex.keys {
		var competing []Competing
		if text, ok := overrides[k.Name]; ok {
			competing = append(competing, Competing{Name: k.Name, Value: &text, Source: SourceGroup})
		}
		competing = append(competing, b.competing(k.Broker[0].Name)...)
		competing = append(competing, Competing{Name: k.Broker[0].Name, Value: &k.Default, Source: SourceDefault})
		d := k.describe(competing, false)
		d.Value = new(strconv.FormatInt(inForce[k.Name].Milliseconds(), 10))
		list = append(list, d)
	}
	return list
}
