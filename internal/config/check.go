package config

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"holdfast/internal/platform/units"
)

// Verdict is what Check says of one setting.
type Verdict string

// The verdicts.
const (
	VerdictAccepted Verdict = "accepted"
	VerdictIgnored  Verdict = "ignored" // accepted without effect
	VerdictUnknown  Verdict = "unknown"
	VerdictUnsafe   Verdict = "unsafe"  // accepted, and acknowledged records can be lost by it
	VerdictRefused  Verdict = "refused" // the broker would not start
)

// Finding is the verdict on one setting.
type Finding struct {
	Verdict Verdict
	Key     string
	Value   string // empty where it must not be shown
	Origin  string
	Text    string // why; for an unsafe one, what it costs; empty where nothing is to say
	Nearest string // of an unknown one; may be empty
}

// CheckSources judges every setting of the file of s, in the file's order; its placeholders may name files and variables.
// A setting may have two findings: that it is ignored and that it is unsafe, for example.
func CheckSources(s Sources) []Finding { return check(s, nil) }

// CheckWithEnv is CheckSources with the variables that are settings, as a broker takes them.
func CheckWithEnv(s Sources) []Finding { return check(s, s.Env) }

func check(s Sources, env []string) []Finding {
	settings := slices.Concat(s.File, FromEnv(settingsEnv(s, env)))
	_, warnings, err := load(s, env)
	refused := refusals(err)
	idle := map[string]string{}
	for _, w := range warnings {
		if w.NoEffect != "" {
			idle[w.Key] = w.NoEffect
		}
	}
	last := map[string]int{}
	for i, s := range settings {
		last[s.Key] = i
	}
	final := func(key string) string {
		if i, ok := last[key]; ok {
			return strings.TrimSpace(settings[i].Value)
		}
		return ""
	}
	var list []Finding
	lost := outrankedIn(settings, Sources{File: s.File, Env: env})
	for i, s := range settings {
		f := judge(s)
		if last[s.Key] != i {
			f.Text = "set again further down; the last value applies"
			if by := settings[last[s.Key]].Origin; isVariable(by) {
				f.Text = "set again by " + by + ", which applies"
			}
			list = append(list, f)
			continue
		}
		if by, ok := lost[s.Key]; ok {
			f.Text = outrankedText(by)
			list = append(list, f)
			continue
		}
		if e, ok := refused[s.Key]; ok {
			delete(refused, s.Key)
			f.Verdict, f.Text = VerdictRefused, e.Cause
			list = append(list, f)
			continue
		}
		if why, ok := idle[s.Key]; ok && f.Verdict == VerdictAccepted {
			f.Verdict, f.Text = VerdictIgnored, why
		}
		if f.Verdict == VerdictAccepted {
			warnMinISR(&f, final)
			warnReplicaFetch(&f)
			warnAddressLimits(&f)
		}
		cost := unsafeCost(s, final)
		if cost == "" || f.Verdict == VerdictIgnored {
			list = append(list, f)
		}
		if cost != "" {
			list = append(list, Finding{Verdict: VerdictUnsafe, Key: s.Key, Value: f.Value, Origin: s.Origin, Text: cost})
		}
	}
	return append(list, besideSettings(refused, warnings)...)
}

// besideSettings are the findings on what is not written as a setting: keys that are refused by what is set
// elsewhere, and the variables of Kafka's start scripts.
func besideSettings(refused map[string]*ValueError, warnings []Warning) (list []Finding) {
	for _, key := range slices.Sorted(maps.Keys(refused)) {
		e := refused[key]
		list = append(list, Finding{Verdict: VerdictRefused, Key: e.Key, Value: e.Value, Text: e.Cause})
	}
	for _, w := range warnings {
		if !isVariable(w.Key) {
			continue
		}
		f := Finding{Verdict: VerdictAccepted, Key: w.Key, Text: w.Text}
		if w.NoEffect != "" || w.isIgnored {
			f.Verdict, f.Text = VerdictIgnored, cmp.Or(w.NoEffect, w.Text)
		}
		list = append(list, f)
	}
	return list
}

// outrankedIn is outranked for the settings of several places, of which a stronger one wins under any name.
func outrankedIn(settings []Setting, s Sources) map[string]string {
	static, _, _ := merge(s)
	stays := func(name string) bool {
		_, set := static[name]
		return set
	}
	lost := outranked(slices.DeleteFunc(slices.Clone(settings), func(set Setting) bool { return !stays(set.Key) }))
	for _, set := range settings {
		if by := slices.IndexFunc(synonyms[set.Key], stays); by >= 0 && !stays(set.Key) {
			lost[set.Key] = synonyms[set.Key][by]
		}
	}
	return lost
}

func judge(s Setting) Finding {
	c := Classify(s)
	f := Finding{Verdict: VerdictAccepted, Key: s.Key, Value: clip(s.Value), Origin: s.Origin, Nearest: c.Nearest, Text: c.Warning}
	if c.Sensitive || mayHoldStoreSecret(s) {
		f.Value = ""
	}
	switch c.Fate {
	case Accepted:
		f.Text = cmp.Or(f.Text, s.Remark())
	case Ignored:
		f.Verdict = VerdictIgnored
		f.Text = cmp.Or(c.noEffect, c.Warning)
		if CapWarning(s.Key, s.Value) != "" {
			f.Verdict = VerdictAccepted
		}
	case Unknown:
		f.Verdict = VerdictUnknown
	}
	return f
}

// refusals takes the errors of Load apart. A topic setting that was refused
// because of the broker's default is filed under the broker's setting.
func refusals(err error) map[string]*ValueError {
	found := map[string]*ValueError{}
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return found
	}
	for _, e := range joined.Unwrap() {
		v, ok := e.(*ValueError)
		if !ok {
			continue
		}
		key := v.Key
		if k, isTopic := topicIndex.find(key); isTopic && len(k.Broker) > 0 {
			if _, isBroker := brokerIndex.find(key); !isBroker {
				key = k.Broker[0].Name
			}
		}
		found[key] = v
	}
	return found
}

// unsafeCost says what a setting costs the promise, or "". final gives the value
// in force of another setting, "" where the file does not set it.
func unsafeCost(s Setting, final func(string) string) string {
	value := strings.TrimSpace(s.Value)
	switch s.Key {
	case "unclean.leader.election.enable":
		if strings.EqualFold(value, "true") {
			return "in Kafka, a replica without some acknowledged records may become leader, and they are lost; it has no effect here, so remove it"
		}
	case "min.insync.replicas":
		if value == "1" && final("default.replication.factor") != "1" {
			return "a write is acknowledged with a single copy; if that disk is lost before a second copy exists, acknowledged records are lost"
		}
	case "default.replication.factor":
		if value == "1" {
			return "new topics have a single copy; if its disk is lost, acknowledged records are lost"
		}
	case "acks.policy":
		if value == "allow" || value == "warn" {
			return "with acks=1 a record is acknowledged when only the leader has it; if the leader is lost, so is the record"
		}
	case "durability":
		if value == "page-cache" {
			return "records are acknowledged before they are on stable storage; a power cut or an operating system crash can lose them"
		}
	case "create.topic.policy.class.name", "alter.config.policy.class.name":
		if value != "" {
			return policyClassCost
		}
	case "log.dirs", "log.dir":
		return temporaryCost(value)
	case "offsets.topic.replication.factor", "share.coordinator.state.topic.replication.factor":
		if value == "1" {
			return "an internal topic has a single copy; if its disk is lost, so is what groups and transactions have committed"
		}
	case "share.coordinator.state.topic.min.isr":
		if value == "1" {
			return "writes to an internal topic are acknowledged with a single copy; if its disk is lost, so are committed offsets"
		}
	}
	return ""
}

// Unsafe lists what Check calls unsafe of the settings in force, those that were set while
// the broker runs included.
func (b *Broker) Unsafe() (list []Warning) {
	final := func(key string) string {
		text, _, _ := b.layers.lookup(key)
		return strings.TrimSpace(text)
	}
	for _, k := range brokerIndex.keys {
		if text := final(k.Name); text != "" {
			if cost := unsafeCost(Setting{Key: k.Name, Value: text}, final); cost != "" {
				list = append(list, Warning{Key: k.Name + "=" + clip(text), Text: cost})
			}
		}
	}
	return list
}

// CheckKind refuses a text that is something else than the configuration of a broker: of
// another program, for a client, a YAML file.
func CheckKind(settings []Setting) error {
	strange, known := "", 0
	for _, s := range settings {
		if c := Classify(s); c.Fate != Unknown || c.Nearest != "" {
			known++
		} else if strange == "" {
			strange = s.Key
		}
	}
	if unknown := len(settings) - known; unknown > 2*known {
		return fmt.Errorf("this is not a broker's configuration: %d of %s, for example %q; "+
			"expected KEY=VALUE lines as in Kafka's server.properties",
			unknown, units.PluralAs(len(settings), "key is not a setting", "keys are not settings"), clip(strange))
	}
	return nil
}

// temporaryPlaces are directories whose content the system removes.
var temporaryPlaces = []string{"/tmp", "/var/tmp", "/private/tmp", "/private/var/tmp", "/dev/shm", "/run", "/var/run", "/var/cache"}

// Temporary reports whether a data directory lies where the system removes files
// by itself, at boot or by age.
func Temporary(dir string) bool {
	dir = path.Clean(dir)
	for _, place := range temporaryPlaces {
		if dir == place || strings.HasPrefix(dir, place+"/") {
			return true
		}
	}
	return false
}

func temporaryCost(dirs string) string {
	for _, dir := range splitList(dirs) {
		if Temporary(dir) {
			return fmt.Sprintf("%s is a temporary directory: the system may delete it, and all records, at boot or after some days", clip(dir))
		}
	}
	return ""
}

// Cost says what a topic or broker setting costs the promise that no
// acknowledged record is lost, or "" when it costs nothing.
func Cost(key, value string) string {
	return unsafeCost(Setting{Key: key, Value: value}, func(string) string { return "" })
}
