package config

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// These broker settings form the cluster's policy: the defaults for retention, compaction and durability, on which
// all brokers must agree.
const (
	CleanupPolicyKey    = "log.cleanup.policy"
	DeleteRetentionKey  = "log.cleaner.delete.retention.ms"
	DurabilityKey       = "durability"
	MaxCompactionLagKey = "log.cleaner.max.compaction.lag.ms"
	MinCompactionLagKey = "log.cleaner.min.compaction.lag.ms"
	MinISRKey           = "min.insync.replicas"
	OffsetsRetentionKey = "offsets.retention.minutes"
	RetentionBytesKey   = "log.retention.bytes"
	RetentionMsKey      = "log.retention.ms"
)

// PolicyKeys returns the sorted keys of the policy settings, which are the cluster's defaults for retention,
// compaction and durability.
func PolicyKeys() []string {
	return []string{DurabilityKey, DeleteRetentionKey, MaxCompactionLagKey, MinCompactionLagKey, CleanupPolicyKey,
		LocalRetentionBytesDefaultKey, LocalRetentionMsDefaultKey, RetentionBytesKey, RetentionMsKey, MinISRKey, OffsetsRetentionKey}
}

// IsPolicy reports whether a broker setting is one of PolicyKeys.
func IsPolicy(name string) bool { return slices.Contains(PolicyKeys(), name) }

// PolicyValue returns the canonical text of a value for one of PolicyKeys, so that equal values compare equal as
// strings. `valid` is false if the value does not parse or the name is not a policy key.
func PolicyValue(name, text string) (canonical string, valid bool) {
	k, known := brokerIndex.find(name)
	if !known || !IsPolicy(name) {
		return "", false
	}
	v, err := k.Parse(text)
	switch {
	case err != nil:
		return "", false
	case k.Type == List:
		return strings.Join(slices.Compact(slices.Sorted(slices.Values(v.List))), ","), true
	case k.Type == String:
		return v.Text, true
	}
	return strconv.FormatInt(v.Int, 10), true
}

// PolicyIn extracts the values of PolicyKeys from broker settings, in canonical form. For example,
// log.retention.hours=1 becomes log.retention.ms=3600000. A value that does not parse is returned unchanged.
func PolicyIn(settings map[string]string) map[string]string {
	found := map[string]string{}
	for _, name := range PolicyKeys() {
		if text, set := policyOf(settings, name); set {
			found[name] = text
		}
	}
	return found
}

// policyOf returns the canonical value of the policy key `name` in `settings`, and whether the key or one of its
// synonyms is set.
func policyOf(settings map[string]string, name string) (text string, set bool) {
	if len(settings) == 0 {
		return "", false
	}
	names := topicKeyOf(name).Broker
	if len(names) == 0 {
		names = one(name)
	}
	for _, s := range names { // The synonyms are in order of precedence.
		written, found := settings[s.Name]
		if !found {
			continue
		}
		text = scaled(written, s.Unit)
		if canonical, valid := PolicyValue(name, text); valid {
			return canonical, true
		}
		return text, true
	}
	return "", false
}

// StaticPolicy returns the values of PolicyKeys that are set by flags, environment variables or the configuration
// file.
func (b *Broker) StaticPolicy() map[string]string { return PolicyIn(b.layers.static) }

// BuiltIn returns the built-in default of one of PolicyKeys. It returns "" for min.insync.replicas, whose default
// is derived.
func BuiltIn(name string) string {
	if k := topicKeyOf(name); k.Name != "" {
		return k.Default
	}
	k, _ := brokerIndex.find(name) // An unknown name yields an empty default.
	return k.Default
}

// TopicKeyOf returns the name of the topic setting whose default is the broker setting `name`, or "" if there is
// none.
func TopicKeyOf(name string) string { return topicKeyOf(name).Name }

// WithPolicy returns a copy of b in which the cluster-wide values `inForce` override b's own values of PolicyKeys.
// `stored` holds the defaults stored in the metadata, which are only displayed. Both maps hold canonical values
// (see PolicyValue) for every key except a derived min.insync.replicas and a built-in local retention.
func (b *Broker) WithPolicy(inForce, stored map[string]string) *Broker {
	next := *b
	next.layers.agreed, next.layers.stored = withLocalRetention(inForce), withLocalRetention(stored)
	minutes, err := strconv.ParseInt(inForce[OffsetsRetentionKey], 10, 32)
	if next.OffsetsRetention = Unbounded; err == nil && !b.holdsOffsets() {
		next.OffsetsRetention = minutesOf(minutes)
	}
	return &next
}

func (b *Broker) holdsOffsets() bool {
	return b.held != "" || slices.ContainsFunc(b.doubts, func(d InvalidSetting) bool { return d.defaultOf == "" })
}

// minutesOf converts n minutes to a Duration, and returns Unbounded beyond 292 years. Operators write 2147483647
// for "never", which would otherwise overflow.
func minutesOf(n int64) time.Duration { return millis(n * 60_000) }

// usesAgreedPolicy reports whether the default of the topic setting k comes from the cluster-wide policy rather
// than from this broker's own configuration.
func (l layers) usesAgreedPolicy(k Key) bool {
	return l.agreed != nil && len(k.Broker) > 0 && IsPolicy(k.Broker[0].Name)
}

// DescribeConfigs puts these prefixes before a broker setting's name to list the cluster-wide policy values among
// the setting's synonyms.
const (
	// AgreedPrefix marks the effective cluster-wide value, if this broker's own configuration gives a different
	// value.
	AgreedPrefix = "agreed."
	// StoredPrefix marks the default stored in the metadata, if this broker's file gives a different value.
	StoredPrefix = "stored."
)

// agreedOverride returns the cluster-wide value of a policy setting if that value differs from this broker's own
// configuration. `derived` is the min.insync.replicas to show if the cluster has no explicit value.
func (b *Broker) agreedOverride(name, derived string) (c Competing, found bool) {
	if b == nil || b.layers.agreed == nil || !IsPolicy(name) {
		return c, false
	}
	l, alone := b.layers, BuiltIn(name)
	for _, settings := range []map[string]string{l.static, l.cluster, l.own} {
		if text, set := policyOf(settings, name); set {
			alone = text
		}
	}
	value := l.agreed[name]
	if value == alone {
		return c, false
	}
	c = Competing{Name: name, Value: &value, Source: SourceStatic}
	if text, set := policyOf(l.cluster, name); set && text == value {
		c.Source = SourceDynamicCluster
	} else if value == BuiltIn(name) {
		c.Source = SourceDefault
	}
	if name == MinISRKey && value == "" {
		c.Value = &derived
	}
	return c, true
}

// withAgreed adds the cluster-wide value and the stored default of a policy setting to the DescribeConfigs synonyms
// in `competing`, where these differ from this broker's configuration.
func (b *Broker) withAgreed(name, derived string, competing []Competing) []Competing {
	if b.layers.agreed == nil || !IsPolicy(name) {
		return competing
	}
	if c, found := b.agreedOverride(name, derived); found {
		c.Name = AgreedPrefix + name
		competing = slices.Insert(competing, 0, c)
	}
	inFile, set := b.StaticPolicy()[name]
	if !set {
		inFile = BuiltIn(name)
	}
	if stored := b.layers.stored[name]; stored != inFile && len(competing) > 0 {
		competing = append(competing, Competing{Name: StoredPrefix + name, Value: &stored, Source: SourceStatic})
	}
	return competing
}
