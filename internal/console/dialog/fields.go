package dialog

import (
	"net/url"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/ops/failure"
)

// Field returns a typed value without surrounding white space. It is for values in which such space has no meaning:
// numbers, times, addresses and the names of topics. Other names need Name.
func Field(form url.Values, name string) string { return strings.TrimSpace(form.Get(name)) }

// Lines returns the lines of a text area that are not blank, as they were typed.
func Lines(text string) (lines []string) {
	for line := range strings.Lines(text) {
		if strings.TrimSpace(line) != "" {
			lines = append(lines, strings.TrimRight(line, "\r\n"))
		}
	}
	return lines
}

// Name returns the name that a typed text means: the text itself if something has exactly that name, and otherwise the
// text without surrounding white space. `exists` is called only for a text with such space.
//
// A dialog that deletes something takes the name from its URL, and must not pass it to Name. It could otherwise delete
// "app" after somebody else has deleted "app ".
func Name(typed string, exists func(name string) (bool, error)) (string, error) {
	return NameOr(typed, strings.TrimSpace(typed), exists)
}

// NameOr returns `typed` if something has exactly that name, and otherwise `likely`. If that cannot be found out, it
// fails instead of guessing.
func NameOr(typed, likely string, exists func(name string) (bool, error)) (string, error) {
	if typed == likely {
		return typed, nil
	}
	isExact, err := exists(typed)
	switch {
	case err != nil:
		// The cause is not wrapped, because the page for a denial would discard what the user has typed.
		return "", failure.Usagef("it is not known whether the name %q exists (%v); if you mean %q, type exactly that", typed, err, likely)
	case isExact:
		return typed, nil
	}
	return likely, nil
}

// PlanTime returns the time that relative times in a form, such as -2m, count from. In a confirmation, that is the time
// at which the plan was made.
func PlanTime(r *console.Request) time.Time {
	ms, err := strconv.ParseInt(r.PostFormValue("planned"), 10, 64)
	if err != nil {
		ms = r.Arrived.UnixMilli()
	}
	return time.UnixMilli(ms)
}
