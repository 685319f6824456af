package mirrorcall

import (
	"fmt"
	"regexp"
	"strings"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

// Pattern selects topics of a source cluster by name.
type Pattern struct{ whole, excluded *regexp.Regexp }

// A pattern with an exclusion is stored as one string, in the syntax of Java's negative lookahead. No Go regular
// expression begins with excludeBegin, so no existing pattern changes its meaning.
const excludeBegin, excludeEnd = "(?!", "$)"

// Excluding returns the pattern for the topics that match `chosen` but do not match `excluded`.
func Excluding(chosen, excluded string) string { return excludeBegin + excluded + excludeEnd + chosen }

// SplitPattern splits a pattern that Excluding has built into its two parts. For any other text, it returns the
// text and an empty exclusion.
func SplitPattern(text string) (chosen, excluded string) {
	rest, has := strings.CutPrefix(text, excludeBegin)
	for i := 0; has && i < len(rest); i++ {
		if after, ends := strings.CutPrefix(rest[i:], excludeEnd); ends {
			// If the prefix does not compile, this "$)" is part of the exclusion and not its end.
			if _, err := compile(rest[:i]); err == nil {
				return after, rest[:i]
			}
		}
	}
	return text, ""
}

// ParsePattern parses a regular expression that must match whole topic names, or a pattern that Excluding has built
// from two such expressions.
func ParsePattern(text string) (p Pattern, err error) {
	chosen, excluded := SplitPattern(text)
	if p.whole, err = compile(chosen); err == nil && excluded != "" {
		p.excluded, err = compile(excluded)
	}
	return p, err
}

// compile compiles a regular expression that must match whole topic names. A comma means "or", as in Kafka's tools.
func compile(text string) (*regexp.Regexp, error) {
	if text == "*" {
		text = ".*"
	}
	either := strings.ReplaceAll(strings.ReplaceAll(text, " ", ""), ",", "|")
	if strings.Contains(text, "{") { // Keep the commas, which may be part of a repetition such as a{1,3}.
		either = text
	}
	if _, err := regexp.Compile(either); err != nil || text == "" {
		return nil, fmt.Errorf("%q is not a regular expression for the names of topics, such as orders,payments or 'shop\\..*'", text)
	}
	return regexp.Compile("^(?:" + either + ")$")
}

// Matches reports whether the pattern selects a source topic. Internal topics never match.
func (p Pattern) Matches(name string, t mirrorsource.Topic) bool {
	return !IsInternalTopic(name, t) && p.whole.MatchString(name) && (p.excluded == nil || !p.excluded.MatchString(name))
}

// IsInternalTopic reports whether a topic is internal at the source, or has a name that is reserved for internal
// topics.
func IsInternalTopic(name string, t mirrorsource.Topic) bool {
	return t.Internal || kafka.IsInternalTopic(name) || name == kafka.MetadataTopic || name == "__share_group_state"
}
