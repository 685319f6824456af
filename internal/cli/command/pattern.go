package command

import (
	"fmt"
	"path"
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
		return nil, failure.WithFix(fmt.Errorf("no %s matches %s", what, display.Clean(pattern)), "`%s` shows what exists.", shell.Holdfast(what+" list"))
	}
	return found, nil
}
