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

// IsPattern reports whether a name is a glob pattern. Topic names cannot contain the characters *, ? or [.
func IsPattern(name string) bool { return strings.ContainsAny(name, "*?[") }

// RefusePatterns returns a usage error for the first glob pattern among names that must be literal.
func RefusePatterns(names ...string) error {
	if i := slices.IndexFunc(names, IsPattern); i >= 0 {
		return failure.Usagef("%q is a pattern, but only names are allowed here", names[i])
	}
	return nil
}

// Distinct returns the names in their order, without repetitions.
func Distinct(names []string) (list []string) {
	isListed := map[string]bool{}
	for _, name := range names {
		if !isListed[name] {
			list = append(list, name)
		}
		isListed[name] = true
	}
	return list
}

// Matching expands the glob patterns in `names` against `all`, and returns the result in order and without
// duplicates. A pattern without a match is an error, but a plain name is kept even if it is not in `all`, so that
// the broker reports the error. A pattern also matches itself, since group ids may contain glob characters. `what`
// is "topic", "group" or "user".
func Matching(names, all []string, what string) (chosen []string, err error) {
	for _, name := range names {
		found := []string{name}
		if IsPattern(name) {
			if found, err = matches(name, all, what); err != nil {
				return nil, err
			}
		}
		chosen = append(chosen, found...)
	}
	return Distinct(chosen), nil
}

// matches returns the names in `all` that match one glob pattern. It fails if there are none.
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

// GlobHint returns a hint if the pattern matches no name as a glob but would match as a regular expression, and ""
// otherwise. Commands never try both syntaxes, because a delete command could then select more than was meant.
func GlobHint(pattern string, names []string) string {
	expression, err := regexp.Compile("^(?:" + pattern + ")$")
	if err != nil || matchesAsGlob(pattern, names) || !slices.ContainsFunc(names, expression.MatchString) {
		return ""
	}
	return "This command takes a glob, not a regular expression: use * for any characters, and ? for one."
}

// RegexHint returns a hint for a regular expression that matched no name but would match as a glob, and ""
// otherwise.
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
