package config

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
)

// MigrateKey is the broker setting that allows metadata of an old feature level to be migrated.
const MigrateKey = "metadata.migrate"

// DeletionPausedKey is the cluster-wide setting that pauses retention, compaction and the expiry of committed
// offsets.
const DeletionPausedKey = "deletion.paused"

// InvalidSetting describes a stored dynamic setting that is invalid or contradicts another setting.
type InvalidSetting struct {
	Err *ValueError
	// Resolved is true if two settings contradict each other and the value that retains more data is used. If
	// Resolved is false, deletion is paused wherever the setting applies.
	Resolved bool
	// defaultOf is the topic setting for which the invalid broker setting is the default. If defaultOf is empty,
	// the invalid setting may affect every topic.
	defaultOf string
}

// String describes the problem and what the broker does instead of applying the setting.
func (d InvalidSetting) String() string {
	if d.Resolved {
		return d.Err.Error() + "; the larger one counts for both"
	}
	return d.Err.Error() + "; retention and compaction are stopped where it applies, until it is corrected or removed"
}

// PausesDeletion reports whether the setting stops retention and compaction in a topic with the given own settings.
func (d InvalidSetting) PausesDeletion(overrides map[string]string) bool {
	_, overridden := overrides[d.defaultOf]
	return !d.Resolved && !overridden
}

// safestValues replace stored values that do not parse. Falling back to the configuration file or the built-in
// default could give a weaker guarantee than the operator intended.
var safestValues = map[string]string{
	"acks.policy": "upgrade", "durability": "fsync", "delete.topic.enable": "false", SecurityModeKey: SecurityEnforce,
	ReplaceAfterKey: "-1", SlowBrokerKey: "0", IDExpirationKey: "2147483647", ArchiveHistoryKey: "31536000000",
	FloorReplicasKey: "3", FloorMinISRKey: "2", FloorDurabilityKey: "fsync", FloorAcksKey: "upgrade",
}

// InForce returns a copy of b with the given dynamic settings: `cluster` for all brokers and `own` for this broker.
// The settings are already stored, perhaps by another version, and cannot be rejected. An invalid setting does not
// invalidate the other settings, and is reported by InvalidSettings.
func (b *Broker) InForce(cluster, own map[string]string) *Broker {
	l := b.layers
	var ofCluster, ofOwn []InvalidSetting
	l.cluster, ofCluster = validDynamicSettings(cluster)
	l.own, ofOwn = validDynamicSettings(own)
	problems := slices.Concat(ofCluster, ofOwn)
	next, errs := assemble(l)
	if len(errs) > 0 {
		next, problems = b.WithSecurityMode(l.cluster), append(problems, InvalidSetting{Err: errs[0]})
	}
	next.doubts = problems
	// The value was validated above, and an unset value parses as false.
	if paused, _ := ParseValue(Bool, l.cluster[DeletionPausedKey]); paused.Bool {
		return next.WithDeletionPaused("deletion.paused=true is set; `holdfast cluster config set --delete deletion.paused` ends the pause")
	}
	if next.holdsOffsets() {
		next.OffsetsRetention = Unbounded
	}
	return next
}

// validDynamicSettings splits dynamic broker settings into valid and invalid settings. An invalid setting that is
// listed in safestValues also appears in `valid`, with that safe value.
func validDynamicSettings(settings map[string]string) (valid map[string]string, problems []InvalidSetting) {
	valid = make(map[string]string, len(settings))
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		refused, invalid := errors.AsType[*ValueError](ValidateBroker(map[string]string{name: settings[name]}))
		if !invalid {
			valid[name] = settings[name]
			continue
		}
		problems = append(problems, InvalidSetting{Err: refused, defaultOf: topicKeyOf(name).Name})
		if text, ok := safestValues[name]; ok {
			valid[name] = text
		}
	}
	return valid, problems
}

// topicKeyOf returns the topic setting whose default is the broker setting `name`, or the zero Key if there is
// none.
func topicKeyOf(name string) Key {
	for _, k := range topicIndex.keys {
		if slices.ContainsFunc(k.Broker, func(s Synonym) bool { return s.Name == name }) {
			return k
		}
	}
	return Key{}
}

// WithDeletionPaused returns a copy of b in which retention, compaction and the expiry of committed offsets are
// paused for the reason `why`. If deletion is already paused, it returns b with the original reason.
func (b *Broker) WithDeletionPaused(why string) *Broker {
	if b.held != "" {
		return b
	}
	next := *b
	next.held, next.OffsetsRetention = why, Unbounded
	return &next
}

// DeletionPauseReason returns the reason passed to WithDeletionPaused, or "" if there was no such call.
func (b *Broker) DeletionPauseReason() string { return b.held }

// InvalidSettings returns the dynamic broker settings that InForce could not apply.
func (b *Broker) InvalidSettings() []InvalidSetting { return b.doubts }

// TopicInForce is like ResolveTopic, but for stored overrides, which cannot be rejected. An invalid setting pauses
// deletion for the topic, and never makes the topic fall back to the defaults as a whole. The returned list covers
// only the topic's own settings; see InvalidSettings for the broker's.
func (b *Broker) TopicInForce(overrides map[string]string) (Topic, []InvalidSetting) {
	t, problems := resolveTopic(b, overrides)
	applies := func(d InvalidSetting) bool { return d.PausesDeletion(overrides) }
	if b.held != "" || slices.ContainsFunc(problems, applies) || slices.ContainsFunc(b.doubts, applies) {
		t.pauseDeletion()
	}
	return t, problems
}

// pauseDeletion makes every retention limit and compaction lag of the topic unlimited. It leaves cleanup.policy
// unchanged, because the policy also decides which records the topic accepts.
func (t *Topic) pauseDeletion() {
	t.RetentionMs, t.RetentionBytes, t.GroupsMaxMs = -1, -1, -1
	t.Tiering.LocalMs, t.Tiering.LocalBytes = -1, -1
	t.MinCompactionLagMs, t.MaxCompactionLagMs, t.DeleteRetentionMs = math.MaxInt64, math.MaxInt64, math.MaxInt64
}

// resolveTopic builds a Topic from all valid settings. It also returns the problems in a fixed order: invalid
// values, unknown names, then contradictions.
func resolveTopic(b *Broker, overrides map[string]string) (t Topic, problems []InvalidSetting) {
	values := make(map[string]Value, len(topicIndex.keys))
	for _, k := range topicIndex.keys {
		text, set := overrides[k.Name]
		if !set {
			if text, set = b.topicDefault(k); !set {
				continue
			}
		}
		v, err := k.Parse(text)
		if refused, invalid := errors.AsType[*ValueError](err); invalid {
			problems = append(problems, InvalidSetting{Err: refused})
			v = k.substituteValue()
		}
		values[k.Name] = v
	}
	if unknown, found := errors.AsType[*ValueError](onlyKnown(topicIndex, "topic", overrides)); found {
		problems = append(problems, InvalidSetting{Err: unknown})
	}
	t = typedTopic(values)
	// Keep the groups even if the list is invalid, because DeleteRecords must not pass the committed offsets of
	// these groups.
	t.Groups = ParseGroups(overrides[GroupsKey])
	t.SchemaValidation, problems = SchemaValidation(overrides), append(problems, vendorConflicts(overrides)...)
	_, own := overrides["min.insync.replicas"]
	t.MinISRBounded = t.MinISR > 0 && !own
	if t.MinCompactionLagMs > t.MaxCompactionLagMs {
		problems = append(problems, InvalidSetting{Resolved: true, Err: &ValueError{Key: "min.compaction.lag.ms",
			Value: strconv.FormatInt(t.MinCompactionLagMs, 10),
			Cause: fmt.Sprintf("larger than max.compaction.lag.ms=%d", t.MaxCompactionLagMs)}})
		t.MaxCompactionLagMs = t.MinCompactionLagMs
	}
	return t, problems
}

// substituteValue returns the value to use for a topic setting that does not parse: the built-in default, or an
// empty list. The defaults are safe, because those of durability and acks.policy are the strictest, and retention
// limits do not apply while deletion is paused.
func (k Key) substituteValue() Value {
	if k.Type == List {
		return Value{}
	}
	v, _ := ParseValue(k.Type, k.Default) // A setting without a default yields the zero Value, which means unset.
	return v
}
