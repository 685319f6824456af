package command

import (
	"strings"

	"holdfast/internal/ops/failure"
)

// LoadTopic holds the flags that choose the topic of a load-generating command (bench or verify): a new topic, or
// an existing one.
type LoadTopic struct {
	New      string   // the value of --topic
	Existing string   // the value of --existing-topic
	Settings []string // the values of --set
}

// Check rejects invalid or contradictory topic flags. `creating` names the flags that apply only to a new topic.
func (t LoadTopic) Check(given func(flag string) bool, creating ...string) error {
	for _, name := range creating {
		if given("existing-topic") && given(name) {
			return failure.Usagef("--%s is for a new topic, and --existing-topic names one that exists", name)
		}
	}
	for _, setting := range t.Settings {
		key, value, ok := strings.Cut(setting, "=")
		if !ok {
			return failure.Usagef("--set %s: expected KEY=VALUE", setting)
		}
		if _, err := SettingValue(key, value); err != nil {
			return err
		}
	}
	switch {
	case given("existing-topic") && t.Existing == "":
		return failure.Usagef("--existing-topic: expected the name of a topic")
	case strings.HasPrefix(t.Existing, "__") || strings.HasPrefix(t.New, "__"):
		return failure.Usagef("topics that begin with __ belong to the brokers; choose another one")
	}
	return nil
}

// SettingsOver returns `defaults` with the values of --set in place of its own. Check must have passed.
func (t LoadTopic) SettingsOver(defaults map[string]*string) map[string]*string {
	for _, setting := range t.Settings {
		key, value, _ := strings.Cut(setting, "=")
		value, _ = SettingValue(key, value) // Check has rejected invalid values.
		defaults[key] = &value
	}
	return defaults
}
