package planpages

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/position"
	"holdfast/internal/ops/resend"
	"holdfast/internal/ops/scan"
	"holdfast/internal/platform/units"
)

// resendLimits bounds a resend of dead letters from the console, so that it finishes within the request timeout. It
// uses about 10 MB of broker memory, plus the batch being read and the records being sent.
var resendLimits = resend.Limits{DeadLetters: 100_000, Unpacked: scan.UnpackedMax, Timeout: 5 * time.Second}

// flagsAsFields rewords the messages of a resend, which name the flags of `holdfast group resend`, for the fields of the form.
var flagsAsFields = strings.NewReplacer("the topic of --to", `the topic under "Send to topic"`, "--to names", `"Send to topic" names`,
	"topic with --to", `topic under "Send to topic"`, "with --from", `under "Dead letter topic"`, "add --since", `set "Failed since" to`)

type resendForm struct {
	resend.Args
	Escaped, Topic string
}

type resendPlan struct {
	resend.Report
	Named []resend.Unsent
	Pager console.Pager
	// Forced is the same resend as a command with --force, which the form lacks. It is empty unless that flag would help.
	Forced string
}

func resendDeadLetters(r *console.Request) (dialog.Dialog, error) {
	s, err := groupStateOf(r)
	field := func(name string) string { return dialog.Field(r.URL.Query(), name) }
	f := resendForm{Escaped: url.QueryEscape(s.Group), Topic: field("topic"),
		Args: resend.Args{From: field("from"), To: field("to"), Since: field("since"), Until: field("until"), Cause: field("cause")}}
	if f.Topic != "" {
		f.Topics = []string{f.Topic}
	}
	return dialog.Dialog{Title: "Resend the dead letters of " + display.Clean(s.Group), Section: groupsURL, Back: console.GroupURL(s.Group),
		Name: "resend", Group: s.Group, Form: f, Propose: func() (dialog.Proposal, error) { return proposeResend(r, s.Group, f.Args) }}, err
}

func proposeResend(r *console.Request, group string, words resend.Args) (dialog.Proposal, error) {
	now := dialog.PlanTime(r)
	words.Since, words.Until = position.Absolute(words.Since, now), position.Absolute(words.Until, now)
	order, err := words.Parse(group, now)
	if err != nil {
		return dialog.Proposal{}, err
	}
	order.Limits = resendLimits
	line := words.Command(group)
	p, err := resend.Prepare(r.Context(), r.Conn, order)
	if errors.Is(err, resend.ErrTooMany) || r.Context().Err() != nil {
		return dialog.Proposal{}, failure.WithFix(errors.New("the dead letters are too many for a page, or too slow to read"),
			"Use `%s`.", line)
	}
	if err != nil {
		explained, hasFix := errors.AsType[*failure.Failure](err)
		if hasFix {
			explained.Fix = flagsAsFields.Replace(explained.Fix)
		}
		return dialog.Proposal{}, err
	}
	shown := resendPlan{Report: p.Report}
	shown.Named, shown.Pager = console.Paginate(r, p.LeftLetters)
	needsForce := func(l resend.Unsent) bool { return l.Reason == resend.Compacted || l.Reason == resend.Uncommitted }
	if slices.ContainsFunc(p.LeftLetters, needsForce) {
		shown.Forced = line.With("--force").String()
	}
	notice := new(string)
	return dialog.Proposal{Plan: shown, LossKinds: p.Kinds(), Command: line, Button: "Send the jobs", Next: console.GroupURL(group),
		ResultNotice: notice, Apply: func() error {
			done, err := p.Send(r.Context())
			*notice = fmt.Sprintf("%s sent, and %s cannot be resent.",
				units.PluralAs(done.Jobs, "job was", "jobs were"), units.Plural(done.Left, "dead letter"))
			if err == nil && (done.Left > p.Left || len(done.Unread) > len(p.Unread)) {
				err = errors.New("some dead letters of the plan could not be sent")
			}
			if done.Jobs > 0 {
				err = console.PartlyMade(err)
			}
			return failure.WithFix(err, "%s Repeat it to go on, or use `%s`, which has no time limit and names each cause.", *notice, line)
		}}, nil
}
