package command

import (
	"strings"

	"holdfast/internal/ops/failure"
)

// LoadTopic is where a command that loads a cluster writes to: a new topic, or one that exists.
type LoadTopic struct {
	New      string   // --topic
	Existing string   // --existing-topic
	Settings []string // --set
}

// Check refuses flags that contradict each other. creating are those that shape a new topic.
func (t LoadTopic) Check(given func(flag string) bool, creating ...string) error {
	for _, name := range creating {
		if given("existing-topic") && given(name) {
			return failure.Usagef("--%s is for a new topic, and --existing-topic names one that exists", name)
		}
	}
	for _, setting := range t.Settings {
		if !strings.Contains(setting, "=") {
			return failure.Usagef("--set %s: expected KEY=VALUE", setting)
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
