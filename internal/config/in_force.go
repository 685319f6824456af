package config

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
)

// DeletionPausedKey is the setting of the whole cluster that stops retention, compaction and the expiry of offsets.
const DeletionPausedKey = "deletion.paused"

// Doubt is a stored setting that cannot be obeyed as it is written.
type Doubt struct {
	Err *ValueError
	// Resolved: two settings contradict each other, and the one that keeps more is in force. Otherwise
	// nothing is deleted where the setting applies.
	Resolved bool
	// defaultOf is the topic setting that it is the default of. Empty: it may concern every topic.
	defaultOf string
}

// String says what is wrong, and what happens instead.
func (d Doubt) String() string {
	if d.Resolved {
		return d.Err.Error() + "; the larger one counts for both"
	}
	return d.Err.Error() + "; retention and compaction are stopped where it applies, until it is corrected or removed"
}

// strictest stand in for values that do not parse. A file or a default might promise less.
var strictest = map[string]string{
	"acks.policy": "upgrade", "durability": "fsync", "delete.topic.enable": "false", SecurityModeKey: SecurityEnforce,
	ReplaceAfterKey: "-1", SlowBrokerKey: "0", IDExpirationKey: "2147483647", ArchiveHistoryKey: "31536000000",
}

// InForce returns the broker with other dynamic settings: those of every broker and its own. They were stored,
// perhaps by another version, and cannot be refused any more. One that is invalid takes no other with it:
// see Doubts.
func (b *Broker) InForce(cluster, own map[string]string) *Broker {
	l := b.layers
	var ofCluster, ofOwn []Doubt
	l.cluster, ofCluster = usable(cluster)
	l.own, ofOwn = usable(own)
	doubts := slices.Concat(ofCluster, ofOwn)
	next, errs := assemble(l)
	if len(errs) > 0 {
		next, doubts = b.WithSecurityMode(l.cluster), append(doubts, Doubt{Err: errs[0]})
	}
	next.doubts = doubts
	if paused, _ := ParseValue(Bool, l.cluster[DeletionPausedKey]); paused.Bool { // usable has checked it; unset is false
		return next.Holding("deletion.paused=true is set; `holdfast cluster config set --delete deletion.paused` ends the pause")
	}
	if next.holdsOffsets() {
		next.OffsetsRetention = Unbounded
	}
	return next
}

// usable leaves out the dynamic settings of a broker that are invalid.
func usable(settings map[string]string) (valid map[string]string, doubts []Doubt) {
	valid = make(map[string]string, len(settings))
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		refused, invalid := errors.AsType[*ValueError](ValidateBroker(map[string]string{name: settings[name]}))
		if !invalid {
			valid[name] = settings[name]
			continue
		}
		doubts = append(doubts, Doubt{Err: refused, defaultOf: topicKeyOf(name).Name})
		if text, ok := strictest[name]; ok {
			valid[name] = text
		}
	}
	return valid, doubts
}

// topicKeyOf is the topic setting that a broker setting is the default of, or the zero Key.
func topicKeyOf(name string) Key {
	for _, k := range topicIndex.keys {
		if slices.ContainsFunc(k.Broker, func(s Synonym) bool { return s.Name == name }) {
			return k
		}
	}
	return Key{}
}

// Holding returns b with retention, compaction and the expiry of offsets stopped. The first reason stays.
func (b *Broker) Holding(why string) *Broker {
	if b.held != "" {
		return b
	}
	next := *b
	next.held, next.OffsetsRetention = why, Unbounded
	return &next
}

// Held is the reason that Holding was given, or empty.
func (b *Broker) Held() string { return b.held }

// Doubts are the dynamic settings that InForce could not use.
func (b *Broker) Doubts() []Doubt { return b.doubts }

// TopicInForce is ResolveTopic for settings that cannot be refused any more. It never gives a topic's
// settings up for the defaults. The doubts are those of the topic; see Doubts for the broker's.
func (b *Broker) TopicInForce(overrides map[string]string) (Topic, []Doubt) {
	t, doubts := resolveTopic(b, overrides)
	applies := func(d Doubt) bool {
		_, overridden := overrides[d.defaultOf]
		return !d.Resolved && !overridden
	}
	if b.held != "" || slices.ContainsFunc(doubts, applies) || slices.ContainsFunc(b.doubts, applies) {
		t.hold()
	}
	return t, doubts
}

// hold lifts every limit. cleanup.policy stays, because it also says which records are accepted.
func (t *Topic) hold() {
	t.RetentionMs, t.RetentionBytes, t.GroupsMaxMs = -1, -1, -1
	t.MinCompactionLagMs, t.MaxCompactionLagMs, t.DeleteRetentionMs = math.MaxInt64, math.MaxInt64, math.MaxInt64
}

// resolveTopic uses every setting that is valid. The doubts come in a fixed order: values, names, contradictions.
func resolveTopic(b *Broker, overrides map[string]string) (t Topic, doubts []Doubt) {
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
			doubts = append(doubts, Doubt{Err: refused})
			v = k.standIn()
		}
		values[k.Name] = v
	}
	if unknown, found := errors.AsType[*ValueError](onlyKnown(topicIndex, "topic", overrides)); found {
		doubts = append(doubts, Doubt{Err: unknown})
	}
	t = typedTopic(values)
	t.Groups = ParseGroups(overrides[GroupsKey]) // also where it is in doubt: a trim must not pass these groups
	_, own := overrides["min.insync.replicas"]
	t.MinISRBounded = t.MinISR > 0 && !own
	if t.MinCompactionLagMs > t.MaxCompactionLagMs {
		doubts = append(doubts, Doubt{Resolved: true, Err: &ValueError{Key: "min.compaction.lag.ms",
			Value: strconv.FormatInt(t.MinCompactionLagMs, 10),
			Cause: fmt.Sprintf("larger than max.compaction.lag.ms=%d", t.MaxCompactionLagMs)}})
		t.MaxCompactionLagMs = t.MinCompactionLagMs
	}
	return t, doubts
}

// standIn takes the place of a topic's value that does not parse. The built-in durability and acks.policy are
// the strictest; the limits do not count, because the topic is held.
func (k Key) standIn() Value {
	if k.Type == List {
		return Value{}
	}
	v, _ := ParseValue(k.Type, k.Default) // without a default: the zero Value, which means unset
	return v
}
