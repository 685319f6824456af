package mirrorcall

import (
	"fmt"
	"regexp"
	"strings"

	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
)

// Pattern chooses topics of a source.
type Pattern struct{ whole *regexp.Regexp }

// ParsePattern reads a regular expression for whole names. As in Kafka's tools, a comma means "or".
func ParsePattern(text string) (Pattern, error) {
	if text == "*" {
		text = ".*"
	}
	either := strings.ReplaceAll(strings.ReplaceAll(text, " ", ""), ",", "|")
	if strings.Contains(text, "{") { // the comma of a{1,3}
		either = text
	}
	if _, err := regexp.Compile(either); err != nil || text == "" {
		return Pattern{}, fmt.Errorf("%q is not a regular expression for the names of topics, such as orders,payments or 'shop\\..*'", text)
	}
	whole, err := regexp.Compile("^(?:" + either + ")$")
	return Pattern{whole}, err
}

// Chooses reports whether a topic is copied. The brokers' own topics never are.
func (p Pattern) Chooses(name string, t source.Topic) bool {
	return !IsOfBrokers(name, t) && p.whole.MatchString(name)
}

// IsOfBrokers reports whether a topic belongs to the brokers of a source, or would to ours.
func IsOfBrokers(name string, t source.Topic) bool {
	return t.Internal || kafka.IsInternalTopic(name) || name == kafka.MetadataTopic || name == "__share_group_state"
}
