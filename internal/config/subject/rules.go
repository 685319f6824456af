package subject

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// Rules turn names into user names; the first that fits counts. The zero Rules leave every
// name as it is.
type Rules struct{ list []rule }

// rule is one of them. Without a pattern it fits every name and changes nothing.
type rule struct {
	whole, inside *regexp.Regexp // the same pattern: for the whole name, and for its parts
	into          []piece
	fold          func(string) string
}

// piece is a literal text, or what a group of the pattern has matched.
type piece struct {
	text  string
	group int // -1: a literal
}

// ParseRules reads Kafka's ssl.principal.mapping.rules: RULE:PATTERN/REPLACEMENT/ with an L
// or U behind it for lower or upper case, or DEFAULT, separated by commas.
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

// clip bounds what an error repeats.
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
		// Java replaces the name, and then the nothing behind it.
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

// cutSlash splits at the first slash that has no backslash before it.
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

// parseReplacement reads a replacement of java.util.regex: $N is a group, with as many
// digits as there are groups for, and a backslash takes the meaning from what follows.
func parseReplacement(text string, groups int) (list []piece, err error) {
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
			list, literal = append(list, piece{text: literal, group: -1}, piece{group: n}), ""
		default:
			literal += text[i : i+1]
		}
	}
	return append(list, piece{text: literal, group: -1}), nil
}

// User is the user name of a certificate's name; false: no rule fits.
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
	var out strings.Builder
	end := 0
	for _, at := range r.inside.FindAllStringSubmatchIndex(name, -1) {
		out.WriteString(name[end:at[0]])
		for _, p := range r.into {
			if out.WriteString(p.text); p.group >= 0 && at[2*p.group] >= 0 {
				out.WriteString(name[at[2*p.group]:at[2*p.group+1]])
			}
		}
		end = at[1]
	}
	out.WriteString(name[end:])
	if r.fold != nil {
		return r.fold(out.String())
	}
	return out.String()
}

func upper(name string) string { return strings.ReplaceAll(strings.ToUpper(name), "ß", "SS") }

// lower keeps the dot of the only capital that loses it in Go, and with it its difference
// from the plain letter.
func lower(name string) string { return strings.ToLower(strings.ReplaceAll(name, "İ", "i̇")) }
