package config

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// The broker settings that make up the policy of a cluster: what is kept, and how safely.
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

// PolicyKeys lists them, sorted.
func PolicyKeys() []string {
	return []string{DurabilityKey, DeleteRetentionKey, MaxCompactionLagKey, MinCompactionLagKey, CleanupPolicyKey,
		RetentionBytesKey, RetentionMsKey, MinISRKey, OffsetsRetentionKey}
}

// IsPolicy reports whether a broker setting is one of PolicyKeys.
func IsPolicy(name string) bool { return slices.Contains(PolicyKeys(), name) }

// PolicyValue writes a value of one of PolicyKeys in the one form in which equal values are equal texts.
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

// PolicyIn picks the policy out of a broker's settings. log.retention.hours=1 becomes log.retention.ms=3600000.
// A value that does not parse stays as it is.
func PolicyIn(settings map[string]string) map[string]string {
	found := map[string]string{}
	for _, name := range PolicyKeys() {
		if text, set := policyOf(settings, name); set {
			found[name] = text
		}
	}
	return found
}

// policyOf is PolicyIn for one of PolicyKeys.
func policyOf(settings map[string]string, name string) (text string, set bool) {
	if len(settings) == 0 {
		return "", false
	}
	names := topicKeyOf(name).Broker
	if len(names) == 0 {
		names = one(name)
	}
	for _, s := range names { // the strongest comes first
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

// Stated is the policy that flags, environment and file set.
func (b *Broker) Stated() map[string]string { return PolicyIn(b.layers.static) }

// BuiltIn is the value of one of PolicyKeys where nobody sets it. It is empty for min ISR, which is then derived.
func BuiltIn(name string) string {
	if k := topicKeyOf(name); k.Name != "" {
		return k.Default
	}
	k, _ := brokerIndex.find(name) // unknown: no default
	return k.Default
}

// TopicKeyOf is the name of the topic setting that a broker setting is the default of, or empty.
func TopicKeyOf(name string) string { return topicKeyOf(name).Name }

// WithPolicy returns b with the defaults that the cluster has agreed on, in place of whatever b says of
// PolicyKeys. Both maps hold what PolicyValue returns, for every key but a derived min ISR.
func (b *Broker) WithPolicy(inForce, stored map[string]string) *Broker {
	next := *b
	next.layers.agreed, next.layers.stored = inForce, stored
	minutes, err := strconv.ParseInt(inForce[OffsetsRetentionKey], 10, 32)
	if next.OffsetsRetention = Unbounded; err == nil && !b.holdsOffsets() {
		next.OffsetsRetention = minutesOf(minutes)
	}
	return &next
}

func (b *Broker) holdsOffsets() bool {
	return b.held != "" || slices.ContainsFunc(b.doubts, func(d Doubt) bool { return d.defaultOf == "" })
}

// minutesOf is Unbounded beyond 292 years. 2147483647, which people write for "never", would wrap around.
func minutesOf(n int64) time.Duration { return millis(n * 60_000) }

// agrees reports whether the cluster, and not this broker, says what the default of a topic setting is.
func (l layers) agrees(k Key) bool {
	return l.agreed != nil && len(k.Broker) > 0 && IsPolicy(k.Broker[0].Name)
}

// DescribeConfigs lists these among the synonyms of a broker's setting, before its name.
const (
	AgreedPrefix = "agreed." // the value in force, where this broker alone would have another
	StoredPrefix = "stored." // the stored default, where this broker's file gives another
)

// outranking is the agreed value of a policy setting where this broker alone would have another. derived is
// the min ISR where none is agreed.
func (b *Broker) outranking(name, derived string) (c Competing, found bool) {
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

// withAgreed adds to the values that compete for a broker's setting what the cluster says of it.
func (b *Broker) withAgreed(name, derived string, competing []Competing) []Competing {
	if b.layers.agreed == nil || !IsPolicy(name) {
		return competing
	}
	if c, found := b.outranking(name, derived); found {
		c.Name = AgreedPrefix + name
		competing = slices.Insert(competing, 0, c)
	}
	inFile, set := b.Stated()[name]
	if !set {
		inFile = BuiltIn(name)
	}
	if stored := b.layers.stored[name]; stored != inFile && len(competing) > 0 {
		competing = append(competing, Competing{Name: StoredPrefix + name, Value: &stored, Source: SourceStatic})
	}
	return competing
}
