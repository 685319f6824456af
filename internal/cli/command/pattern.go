package command

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
)

// IsPattern reports whether a name of a topic is one: no topic has these
// characters.
func IsPattern(name string) bool { return strings.ContainsAny(name, "*?[") }

// Matching are those of all that names and patterns choose, in the order in which they were
// named. What is no pattern is chosen whether it is there or not: the broker says what is
// wrong with it. A group may be called like a pattern. what is "topic" or "group".
func Matching(names, all []string, what string) (chosen []string, err error) {
	isChosen := map[string]bool{}
	for _, name := range names {
		found := []string{name}
		if IsPattern(name) {
			if found, err = matches(name, all, what); err != nil {
				return nil, err
			}
		}
		for _, x := range found {
			if !isChosen[x] {
				chosen, isChosen[x] = append(chosen, x), true
			}
		}
	}
	return chosen, nil
}

// matches are those of all that one pattern chooses, at least one.
func matches(pattern string, all []string, what string) (found []string, err error) {
	isName := slices.Contains(all, pattern)
	for _, x := range all {
		ok, err := path.Match(pattern, x)
		if err != nil && !isName {
			return nil, failure.Usagef("%q is not a valid pattern; use * for any characters, ? for one, [ab] for a or b", pattern)
		}
		if ok || x == pattern {
			found = append(found, x)
		}
	}
	if len(found) == 0 {
		if hint := GlobHint(pattern, all); hint != "" {
			return nil, failure.WithFix(fmt.Errorf("no %s matches %s", what, display.Clean(pattern)), "%s", hint)
		}
		return nil, failure.WithFix(fmt.Errorf("no %s matches %s", what, display.Clean(pattern)), "`%s` shows what exists.", shell.Holdfast(what+" list"))
	}
	return found, nil
}

// GlobHint is for a pattern that matches none of the names, but would as a regular expression; otherwise it is empty.
// A pattern is never tried both ways: a command that deletes would choose more than was meant.
func GlobHint(pattern string, names []string) string {
	expression, err := regexp.Compile("^(?:" + pattern + ")$")
	if err != nil || matchesAsGlob(pattern, names) || !slices.ContainsFunc(names, expression.MatchString) {
		return ""
	}
	return "This command takes a glob, not a regular expression: use * for any characters, and ? for one."
}

// RegexHint is for a regular expression that matches none of the names. It is empty unless a glob was meant.
func RegexHint(pattern string, names []string) string {
	if !matchesAsGlob(pattern, names) {
		return ""
	}
	return "--regex takes a regular expression, not a glob: use .* for any characters, and . for one."
}

func matchesAsGlob(pattern string, names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		ok, err := path.Match(pattern, name)
		return ok && err == nil
	})
}
