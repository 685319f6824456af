package subject

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// KerberosRules holds the parsed sasl.kerberos.principal.to.local.rules, which map Kerberos principals to user names.
type KerberosRules struct{ list []kerberosRule }

// kerberosRule is DEFAULT, or RULE:[parts:format](filter)s/from/to/ with its options.
type kerberosRule struct {
	isDefault bool
	parts     int
	format    string
	filter    *regexp.Regexp // filter is nil if the rule applies to every name with that many parts.
	from      *regexp.Regexp // from is nil if the rule replaces nothing.
	into      []replacementPart
	matches   int // the number of matches to replace, or -1 for all
	fold      func(string) string
}

var (
	kerberosSyntax = regexp.MustCompile(`^RULE:\[(\d{1,9}):([^\]]*)\](\([^)]*\))?(s/([^/]*)/([^/]*)/(g?))?/?([LU]?)$`)
	partReference  = regexp.MustCompile(`\$\d*`)
)

// ParseKerberosRules parses the items of sasl.kerberos.principal.to.local.rules.
func ParseKerberosRules(items []string) (KerberosRules, error) {
	if len(items) == 0 {
		return KerberosRules{}, errors.New("nobody could log in without a rule; write DEFAULT")
	}
	var rules KerberosRules
	for _, text := range items {
		r, err := parseKerberosRule(text)
		if err != nil {
			return KerberosRules{}, fmt.Errorf("rule %q: %w", clip(text), err)
		}
		rules.list = append(rules.list, r)
	}
	return rules, nil
}

func parseKerberosRule(text string) (r kerberosRule, err error) {
	if text == "DEFAULT" {
		return kerberosRule{isDefault: true}, nil
	}
	m := kerberosSyntax.FindStringSubmatch(text)
	if m == nil {
		return r, errors.New("expected DEFAULT or RULE:[PARTS:FORMAT](PATTERN)s/FROM/TO/")
	}
	filter, replaces, from, into, everyMatch := m[3], m[4] != "", m[5], m[6], m[7] != ""
	r = kerberosRule{format: m[2], matches: 1, fold: map[string]func(string) string{"L": lower, "U": upper}[m[8]]}
	r.parts, _ = strconv.Atoi(m[1]) // The syntax allows only nine digits.
	for _, reference := range partReference.FindAllString(r.format, -1) {
		if n, err := strconv.Atoi(reference[1:]); err != nil || n > r.parts {
			return r, fmt.Errorf("its format has %s; expected $0 to $%d", clip(reference), r.parts)
		}
	}
	if patterns := filter + from; strings.Contains(patterns, "&&") || strings.Contains(patterns, "[[") {
		return r, errors.New("nested character classes and their intersections (&&) are not supported")
	}
	if filter != "" {
		if r.filter, err = regexp.Compile(`\A(?:` + filter[1:] + `\z`); err != nil {
			return r, err
		}
	}
	if !replaces {
		return r, nil
	}
	if r.from, err = regexp.Compile(from); err != nil {
		return r, err
	}
	if everyMatch {
		r.matches = -1
		// Java also replaces an empty match that directly follows another match, and Go does not.
		if empty, _ := regexp.MatchString(`\Ax(?:`+from+`)\z`, "x"); empty && into != "" {
			return r, errors.New("its pattern also matches an empty text, and the replacement would appear twice; remove the g")
		}
	}
	r.into, err = parseReplacement(into, r.from.NumSubexp())
	return r, err
}

// User maps the principal with the given parts and realm to a user name, by the first rule that applies.
func (r KerberosRules) User(parts []string, realm, defaultRealm string) (string, error) {
	fields := append([]string{realm}, parts...)
	if len(parts) == 0 || len(parts) > 2 || slices.ContainsFunc(fields, isAmbiguous) {
		return "", errors.New("the principal does not have the form NAME@REALM or NAME/HOST@REALM")
	}
	for _, one := range r.list {
		user, applies := one.apply(fields, defaultRealm)
		switch {
		case !applies:
		case isAmbiguous(user):
			return "", fmt.Errorf("a rule gives the name %q, which is empty or contains / or @", clip(user))
		default:
			return user, nil
		}
	}
	return "", fmt.Errorf("no rule applies to the principal; DEFAULT applies only to the realm %s", defaultRealm)
}

// isAmbiguous reports whether a part of a name is empty, or has a character by which it could pass for another name.
func isAmbiguous(part string) bool {
	return part == "" || strings.ContainsAny(part, "/@\uFFFD") || strings.ContainsFunc(part, unicode.IsControl)
}

// apply returns the rule's result for a principal. `fields` holds the realm, and then the parts of the name.
func (r kerberosRule) apply(fields []string, defaultRealm string) (user string, applies bool) {
	if r.isDefault {
		return fields[1], fields[0] == defaultRealm
	}
	if r.parts != len(fields)-1 {
		return "", false
	}
	user = partReference.ReplaceAllStringFunc(r.format, func(reference string) string {
		n, _ := strconv.Atoi(reference[1:]) // parseKerberosRule has checked the number.
		return fields[n]
	})
	if r.filter != nil && !r.filter.MatchString(user) {
		return "", false
	}
	if r.from != nil {
		user = replace(user, r.from, r.into, r.matches)
	}
	if r.fold != nil {
		user = r.fold(user)
	}
	return user, true
}
