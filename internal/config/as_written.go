package config

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// pathKeys name a directory or a file that is made where there is none: what somebody
// meant otherwise would be an empty broker beside his data.
var pathKeys = []string{"log.dirs", "log.dir", "broker.secret.file"}

var (
	drive    = regexp.MustCompile(`^[A-Za-z]:`)
	comment  = regexp.MustCompile(`[ \t](#|// |; )`)
	variable = regexp.MustCompile(`\$[A-Za-z_{(]|%[A-Za-z_]+%`)
)

const quoteMarks = "\"'`“”„‘’«»"

// remark tells what stands in a value that somebody meant for another reader than this one:
// a comment or quotes. Empty: nothing.
func remark(value string) string {
	value = strings.TrimSpace(value)
	switch {
	case comment.MatchString(value):
		return "a comment must be on its own line; here it is part of the value"
	case value != "" && (strings.ContainsAny(value[:1], quoteMarks) || strings.Trim(value, quoteMarks) != value):
		return "quotes are part of the value here; remove them"
	}
	return ""
}

// Remark tells of quotes or a comment in a value that is taken as it is written. It never repeats the value. Empty: it has none.
func (s Setting) Remark() string {
	if strings.HasSuffix(s.Key, "jaas.config") { // it has quotes and comments of its own
		return ""
	}
	return remark(s.Value)
}

// remarksOn is Remark for the settings of a broker that starts: broker.rack="a" is another rack than broker.rack=a.
func remarksOn(static, origins map[string]string) (warnings []Warning) {
	for _, key := range slices.Sorted(maps.Keys(static)) {
		if why := (Setting{Key: key, Value: static[key]}).Remark(); why != "" && !slices.Contains(pathKeys, key) {
			warnings = append(warnings, Warning{Key: key, Origin: origins[key], Text: why})
		}
	}
	return warnings
}

// misreadPath tells why a path is hardly the one that was meant. Empty: it may be.
func misreadPath(value string) string {
	value = strings.TrimSpace(value)
	if why := remark(value); why != "" {
		return why
	}
	switch {
	case strings.HasPrefix(value, "~"):
		return "~ is not expanded here; write the full path"
	case variable.MatchString(value):
		return "variables are not expanded here; write the value itself"
	case strings.Contains(value, "://") || strings.HasPrefix(value, "file:"):
		return "expected a path, without file://"
	case drive.MatchString(value) || strings.Contains(value, `\`):
		return "expected a path with / as the separator"
	}
	return ""
}

// checkPaths refuses paths that were hardly meant, unless what they name is there: then a
// broker that took them by the letter was started before.
func checkPaths(static map[string]string, holds func(path string) bool) (refused []*ValueError, warnings []Warning) {
	for _, key := range pathKeys {
		value := strings.TrimSpace(static[key])
		why := misreadPath(value)
		switch {
		case why == "":
		case holds != nil && holds(value):
			warnings = append(warnings, Warning{Key: key, Text: "used as written, because a broker's files are there: " + clip(value) + "; " + why + ", and move them"})
		default:
			refused = append(refused, &ValueError{Key: key, Value: clip(value), Cause: why})
		}
	}
	return refused, warnings
}

// explain adds to a refused value what may be the reason.
func (e *ValueError) explain(written string) {
	if why := remark(written); why != "" && !strings.Contains(e.Cause, why) {
		e.Cause += "; " + why
	}
}
