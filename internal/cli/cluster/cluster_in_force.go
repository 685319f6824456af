package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
)

// valueInForce is the default that topics without a value of their own go by.
type valueInForce struct {
	Key    string `json:"key"` // log.retention.ms, also for log.retention.hours
	Value  string `json:"value"`
	Source string `json:"source"`           // that of a setting, or sourceAgreed
	SetAs  string `json:"set_as,omitempty"` // such as log.retention.hours=24, where another name has set it
}

// sourceAgreed is the safest of the brokers' values and the stored default, where not every broker says the same.
const sourceAgreed = "agreed"

func sourceName(s kmsg.ConfigSource) string {
	return strings.ToLower(strings.TrimSuffix(s.String(), "_CONFIG"))
}

// policyKeyOf is the setting of the policy that a broker setting is a name for, or empty.
func policyKeyOf(name string) string {
	for key := range config.PolicyIn(map[string]string{name: "1"}) {
		return key
	}
	return ""
}

// inForceOf reads in all the settings of a broker what counts for one of them. It is zero outside the policy.
func inForceOf(name string, configs []kadm.Config) valueInForce {
	key := policyKeyOf(name)
	if key == "" {
		return valueInForce{}
	}
	layers := map[kmsg.ConfigSource]map[string]string{}
	for _, c := range configs {
		if policyKeyOf(c.Key) != key {
			continue
		}
		for _, s := range c.Synonyms {
			if s.Key == config.AgreedPrefix+key {
				return agreedValue(key, s)
			}
			if layers[s.Source] == nil {
				layers[s.Source] = map[string]string{}
			}
			layers[s.Source][s.Key] = display.Deref(s.Value)
		}
	}
	for _, source := range []kmsg.ConfigSource{kmsg.ConfigSourceDynamicBrokerConfig, kmsg.ConfigSourceDynamicDefaultBrokerConfig,
		kmsg.ConfigSourceStaticBrokerConfig} {
		if value, set := config.PolicyIn(layers[source])[key]; set {
			return valueInForce{Key: key, Value: value, Source: sourceName(source), SetAs: otherName(key, layers[source])}
		}
	}
	return valueInForce{Key: key, Value: config.BuiltIn(key), Source: sourceName(kmsg.ConfigSourceDefaultConfig)}
}

func agreedValue(key string, s kadm.ConfigSynonym) valueInForce {
	v := valueInForce{Key: key, Value: display.Deref(s.Value), Source: sourceAgreed}
	if s.Source == kmsg.ConfigSourceDynamicDefaultBrokerConfig {
		v.Source = sourceName(s.Source)
	}
	return v
}

// otherName is the line that gives log.retention.ms its value, if that has another name. No other key of the policy has several.
func otherName(key string, settings map[string]string) string {
	if _, set := settings[key]; set {
		return ""
	}
	for _, name := range []string{"log.retention.minutes", "log.retention.hours"} { // the stronger first
		if value, set := settings[name]; set {
			return name + "=" + value
		}
	}
	return ""
}

// String is "log.retention.ms=86400000 (the file, as log.retention.hours=24)".
func (v valueInForce) String() string {
	if v.Key == "" {
		return "-"
	}
	from := map[string]string{"default": "built in", "static_broker": "the file", "dynamic_broker": "set for the broker",
		"dynamic_default_broker": "set for the cluster", sourceAgreed: "the safest of the files and the stored default"}[v.Source]
	if v.SetAs != "" {
		from += ", as " + v.SetAs
	}
	return fmt.Sprintf("%s=%s (%s)", v.Key, policy.Text(v.Key, v.Value), from)
}

// noteHolds says when nothing may be deleted, whatever the values are.
func noteHolds(ctx context.Context, a *app, all kadm.ResourceConfigs, running []int32) {
	pauses := func(c kadm.Config) bool { return policy.Pauses(map[string]string{c.Key: display.Deref(c.Value)}) }
	if slices.ContainsFunc(all, func(r kadm.ResourceConfig) bool { return slices.ContainsFunc(r.Configs, pauses) }) {
		a.Talk("note: deletion is paused: retention and compaction wait until `holdfast cluster config set --delete deletion.paused`")
	}
	for _, b := range a.Registered(ctx) {
		if !slices.Contains(running, b.NodeID) {
			a.Talk("note: broker %d is not running. If it has not run since feature level 9 was finalised, nothing is deleted "+
				"until it has, and its file may keep more: see `holdfast cluster health`", b.NodeID)
		}
	}
}

// adviseDynamic adds to the refusal of a change the name under which it works without a restart.
func adviseDynamic(refusal error, changes []kadm.AlterConfig) error {
	for _, c := range changes {
		key := policyKeyOf(c.Name)
		if key == "" || key == c.Name || c.Op != kadm.SetConfig {
			continue
		}
		if value, valid := config.PolicyValue(key, config.PolicyIn(map[string]string{c.Name: display.Deref(c.Value)})[key]); valid {
			return failure.WithFix(refusal, "Or set %s=%s, which means the same and works at once.", key, value)
		}
	}
	return refusal
}
