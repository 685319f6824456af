package resend

import (
	"cmp"
	"time"

	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/position"
	"holdfast/internal/platform/shell"
)

// Args is an unparsed Request, as given in command-line flags or in a web form. Every field may be empty.
type Args struct {
	From, To, Since, Until, Cause string
	Force                         bool
	Topics                        []string
}

// Parse validates the arguments and returns the Request for the given group.
func (w Args) Parse(group string, now time.Time) (Request, error) {
	since, sinceErr := timeIn("since", w.Since, now)
	until, untilErr := timeIn("until", w.Until, now)
	o := Request{Group: group, From: w.From, To: w.To, Force: w.Force,
		Filter: Filter{Since: since, Until: until, Cause: Cause(w.Cause), Topics: w.Topics}}
	switch err := cmp.Or(sinceErr, untilErr); {
	case err != nil:
		return o, err
	case o.Cause != "" && o.Cause != Rejected && o.Cause != Exhausted:
		return o, failure.Usagef("cause %q: expected %s or %s", w.Cause, Rejected, Exhausted)
	case !until.IsZero() && !since.Before(until):
		return o, failure.Usagef("since %s is not before until %s, so no dead letter would be picked", w.Since, w.Until)
	}
	return o, nil
}

func timeIn(name, text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	at, err := position.ParseTime(text, now)
	if err = cmp.Or(err, position.CheckUnit(text)); err != nil {
		return at, failure.Usagef("%s: %v", name, err)
	}
	return at, nil
}

// Command returns the `holdfast group resend` command line that is equivalent to the arguments.
func (w Args) Command(group string) shell.Command {
	line := shell.Holdfast("group resend", group)
	for _, flag := range [][2]string{{"--from", w.From}, {"--to", w.To}, {"--since", w.Since}, {"--until", w.Until}, {"--cause", w.Cause}} {
		if flag[1] != "" {
			line = line.With(flag[0], flag[1])
		}
	}
	for _, topic := range w.Topics {
		line = line.With("--topic", topic)
	}
	if w.Force {
		line = line.With("--force")
	}
	return line
}
