package subject

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// Rules holds the parsed ssl.principal.mapping.rules, which map certificate subjects to user names. The first
// matching rule applies. The zero value leaves every subject unchanged.
type Rules struct{ list []rule }

// rule is one principal mapping rule. A rule without a pattern is DEFAULT, which matches every subject and leaves
// it unchanged.
type rule struct {
	// Both are the rule's pattern: whole is anchored to test the entire subject, and inside finds the matches to
	// replace.
	whole, inside *regexp.Regexp
	into          []replacementPart
	fold          func(string) string
}

// replacementPart is one part of a rule's replacement: literal text, or a reference to a capture group.
type replacementPart struct {
	text  string
	group int // the capture group, or -1 for literal text
}

// ParseRules parses Kafka's ssl.principal.mapping.rules, a comma-separated list. Each item is DEFAULT or
// RULE:PATTERN/REPLACEMENT/, optionally followed by L or U to convert the result to lower or upper case.
func ParseRules(text string) (Rules, error) {
	var rules Rules
	for rest := strings.TrimSpace(text); rest != ""; {
		var r rule
		var err error
		if after, ok := strings.CutPrefix(rest, "DEFAULT"); ok {
			rest = after
		} else if r, rest, err = parseRule(rest); err != nil {
			return Rules{}, err
		}
		rules.list = append(rules.list, r)
		if rest = strings.TrimSpace(rest); rest != "" && rest[0] != ',' {
			return Rules{}, fmt.Errorf("expected a comma between two rules, found %q", clip(rest))
		}
		rest = strings.TrimLeft(rest, ", \t")
	}
	return rules, nil
}

// clip truncates text that is quoted in an error message.
func clip(text string) string {
	const most = 60
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(text[:most], "") + "..."
}

func parseRule(text string) (r rule, rest string, err error) {
	rest, ok := strings.CutPrefix(text, "RULE:")
	pattern, rest, ok1 := cutSlash(rest)
	into, rest, ok2 := cutSlash(rest)
	if !ok || !ok1 || !ok2 {
		return r, "", fmt.Errorf("%q: expected DEFAULT or RULE:PATTERN/REPLACEMENT/", clip(text))
	}
	if r.inside, err = regexp.Compile(pattern); err != nil {
		return r, "", fmt.Errorf("%q cannot be used: %w", clip(pattern), err)
	}
	if strings.Contains(pattern, "&&") {
		return r, "", fmt.Errorf("%q: intersections of character classes (&&) are not supported", clip(pattern))
	}
	r.whole = regexp.MustCompile(`\A(?:` + pattern + `)\z`)
	if regexp.MustCompile(`\Ax(?:` + pattern + `)\z`).MatchString("x") {
		// Java would replace the subject, and then also the empty match at the end of the subject.
		return r, "", fmt.Errorf("%q also matches an empty text, and its replacement would appear twice; begin the pattern with ^",
			clip(pattern))
	}
	if r.into, err = parseReplacement(into, r.inside.NumSubexp()); err != nil {
		return r, "", err
	}
	switch {
	case strings.HasPrefix(rest, "L"):
		r.fold, rest = lower, rest[1:]
	case strings.HasPrefix(rest, "U"):
		r.fold, rest = upper, rest[1:]
	}
	return r, rest, nil
}

// cutSlash splits the text at the first slash that is not escaped with a backslash.
func cutSlash(text string) (before, after string, ok bool) {
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '/':
			return text[:i], text[i+1:], true
		}
	}
	return "", "", false
}

// parseReplacement parses a java.util.regex replacement string. $N refers to a capture group, and N takes as many
// digits as still give an existing group. A backslash makes the next character literal.
func parseReplacement(text string, groups int) (list []replacementPart, err error) {
	literal := ""
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '\\':
			if i++; i < len(text) {
				literal += text[i : i+1]
			}
		case '$':
			if i+1 == len(text) || text[i+1] < '0' || text[i+1] > '9' {
				return nil, errors.New("expected the number of a group behind $ in a replacement")
			}
			n := 0
			for digits := 0; i+1 < len(text) && text[i+1] >= '0' && text[i+1] <= '9'; digits++ {
				more := n*10 + int(text[i+1]-'0')
				if more > groups && digits > 0 {
					break
				}
				n = more
				i++
			}
			if n > groups {
				return nil, fmt.Errorf("a replacement refers to group %d, and its pattern has %d", n, groups)
			}
			list, literal = append(list, replacementPart{text: literal, group: -1}, replacementPart{group: n}), ""
		default:
			literal += text[i : i+1]
		}
	}
	return append(list, replacementPart{text: literal, group: -1}), nil
}

// User maps a certificate's subject to a user name. It returns false if no rule matches.
func (r Rules) User(name string) (string, bool) {
	if len(r.list) == 0 {
		return name, true
	}
	for _, one := range r.list {
		if one.whole == nil {
			return name, true
		}
		if one.whole.MatchString(name) {
			return one.apply(name), true
		}
	}
	return "", false
}

func (r rule) apply(name string) string {
	name = replace(name, r.inside, r.into, -1)
	if r.fold != nil {
		return r.fold(name)
	}
	return name
}

// replace replaces the first `matches` matches of the pattern in the name, or all of them if `matches` is -1.
func replace(name string, pattern *regexp.Regexp, into []replacementPart, matches int) string {
	var out strings.Builder
	end := 0
	for _, at := range pattern.FindAllStringSubmatchIndex(name, matches) {
		out.WriteString(name[end:at[0]])
		for _, p := range into {
			if out.WriteString(p.text); p.group >= 0 && at[2*p.group] >= 0 {
				out.WriteString(name[at[2*p.group]:at[2*p.group+1]])
			}
		}
		end = at[1]
	}
	out.WriteString(name[end:])
	return out.String()
}

func upper(name string) string { return strings.ReplaceAll(strings.ToUpper(name), "ß", "SS") }

// lower converts the name to lower case as Java does. Go alone would turn İ into a plain i, which would make two
// different names equal.
func lower(name string) string { return strings.ToLower(strings.ReplaceAll(name, "İ", "i̇")) }
