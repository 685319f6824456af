package command

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"holdfast/internal/platform/shell"
)

// IsPattern reports whether a name of a topic is one: no topic has these
// characters.
func IsPattern(name string) bool { return strings.ContainsAny(name, "*?[") }

// Matching are those of all that names and patterns choose, in the order in which they were
// named. What is no pattern is chosen whether it is there or not: the broker says what is
// wrong with it. A group may be called like a pattern. what is "topic" or "group".
func Matching(names, all []string, what string) (chosen []string, err error) {
	for _, name := range names {
		before := len(chosen)
		for _, x := range all {
			if ok, err := path.Match(name, x); err != nil && !slices.Contains(all, name) {
				return nil, Usagef("%q is not a valid pattern; use * for any characters, ? for one, [ab] for a or b", name)
			} else if (ok || x == name) && !slices.Contains(chosen, x) {
				chosen = append(chosen, x)
			}
		}
		switch {
		case !IsPattern(name) && !slices.Contains(chosen, name):
			chosen = append(chosen, name)
		case IsPattern(name) && len(chosen) == before && !slices.ContainsFunc(chosen, matches(name)):
			return nil, WithFix(fmt.Errorf("no %s matches %s", what, Clean(name)), "`%s` shows what exists.", shell.Holdfast(what+" list"))
		}
	}
	return chosen, nil
}

func matches(pattern string) func(string) bool {
	return func(name string) bool {
		ok, _ := path.Match(pattern, name)
		return ok
	}
}
