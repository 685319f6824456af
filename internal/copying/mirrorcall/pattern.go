package mirrorcall

import (
	"fmt"
	"regexp"
	"strings"

	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
)

// Pattern chooses topics of a source.
type Pattern struct{ whole, excluded *regexp.Regexp }

// A pattern with an exclusion is one text, written like Java's negative lookahead. No regular expression of Go begins so:
// no earlier pattern changes its meaning, and a version that does not know the form refuses it.
const excludeBegin, excludeEnd = "(?!", "$)"

// Excluding is the pattern of the topics that match chosen, and not excluded.
func Excluding(chosen, excluded string) string { return excludeBegin + excluded + excludeEnd + chosen }

// SplitPattern undoes Excluding. excluded is empty for any other text.
func SplitPattern(text string) (chosen, excluded string) {
	rest, has := strings.CutPrefix(text, excludeBegin)
	for i := 0; has && i < len(rest); i++ {
		if after, ends := strings.CutPrefix(rest[i:], excludeEnd); ends {
			if _, err := compile(rest[:i]); err == nil { // otherwise these signs are a part of it
				return after, rest[:i]
			}
		}
	}
	return text, ""
}

// ParsePattern reads a regular expression for whole names, or what Excluding has made of two.
func ParsePattern(text string) (p Pattern, err error) {
	chosen, excluded := SplitPattern(text)
	if p.whole, err = compile(chosen); err == nil && excluded != "" {
		p.excluded, err = compile(excluded)
	}
	return p, err
}

// compile takes a comma for "or", as Kafka's tools do.
func compile(text string) (*regexp.Regexp, error) {
	if text == "*" {
		text = ".*"
	}
	either := strings.ReplaceAll(strings.ReplaceAll(text, " ", ""), ",", "|")
	if strings.Contains(text, "{") { // the comma of a{1,3}
		either = text
	}
	if _, err := regexp.Compile(either); err != nil || text == "" {
		return nil, fmt.Errorf("%q is not a regular expression for the names of topics, such as orders,payments or 'shop\\..*'", text)
	}
	return regexp.Compile("^(?:" + either + ")$")
}

// Chooses reports whether a topic is copied. The brokers' own topics never are.
func (p Pattern) Chooses(name string, t source.Topic) bool {
	return !IsOfBrokers(name, t) && p.whole.MatchString(name) && (p.excluded == nil || !p.excluded.MatchString(name))
}

// IsOfBrokers reports whether a topic belongs to the brokers of a source, or would to ours.
func IsOfBrokers(name string, t source.Topic) bool {
	return t.Internal || kafka.IsInternalTopic(name) || name == kafka.MetadataTopic || name == "__share_group_state"
}
