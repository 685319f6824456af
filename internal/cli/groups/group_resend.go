package groups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/resend"
	"holdfast/internal/platform/units"
)

const groupResendLong = `Each dead letter goes to its original topic and partition, with a new timestamp. Every group that
reads the topic gets the job again; the plan names them.

The dead letters stay in the dead letter topic. Topic DEAD-LETTER-TOPIC.holdfast-resent notes which
were sent, so the command can be interrupted, repeated, and run by several people at once. A dead
letter that was written twice is sent once. A job that fails again becomes a new dead letter.

With --to, all jobs go to that topic instead, such as a retry topic that only this group reads.

A job is not sent to a compacted topic, where it would replace a newer value of its key. Nor is a job
sent whose transaction was aborted, because it would become a committed record. --force sends both.

TIME is when the dead letter was written: RFC 3339, a date, milliseconds since 1970, or a duration
before now, such as -1h.

A dead letter that cannot be sent is listed and left for a later run; the others are still sent. The
exit status is 11 if a dead letter is left, or a part of the dead letter topic cannot be read.`

func (a *app) groupResendCommand() *cobra.Command {
	var words resend.Args
	var yes, dryRun bool
	cmd := &cobra.Command{Use: "resend GROUP", Short: "Send a share group's dead letters back as new jobs", Long: groupResendLong,
		Args: command.ArgRange(1, 1), ValidArgsFunction: a.CompleteGroups,
		Example: "  holdfast group resend workers --dry-run\n  holdfast group resend workers --since -1h --cause exhausted\n" +
			"  holdfast group resend workers --from dlq.old --topic jobs --yes\n  holdfast group resend workers --to jobs.retry",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			if err := refuseEmpty(cmd, "since", "until", "cause", "topic", "from", "to"); err != nil {
				return err
			}
			order, err := words.Parse(args[0], a.Streams.Clock.Now())
			if err != nil {
				return err
			}
			return a.AskAfter(cmd, func(ctx context.Context, _ *kadm.Client) error { return a.resend(ctx, order, yes, dryRun) })
		})}
	f := cmd.Flags()
	f.StringVar(&words.Since, "since", "", "only dead letters from this TIME on")
	f.StringVar(&words.Until, "until", "", "only dead letters before this TIME")
	f.StringVar(&words.Cause, "cause", "", "only jobs that were rejected, or have exhausted their attempts")
	f.StringSliceVarP(&words.Topics, "topic", "t", nil, "only jobs of these topics")
	f.StringVar(&words.From, "from", "", "the dead letter topic, if it is not the one that the group has now")
	f.StringVar(&words.To, "to", "", "send all jobs to this topic, instead of their own")
	f.BoolVar(&words.Force, "force", false, "also send jobs to compacted topics, and jobs of aborted transactions")
	f.BoolVarP(&yes, "yes", "y", false, "do not ask")
	f.BoolVar(&dryRun, "dry-run", false, "only show the plan")
	a.CompleteFlag(cmd, "cause",
		cobra.FixedCompletions([]string{string(resend.Rejected), string(resend.Exhausted)}, cobra.ShellCompDirectiveNoFileComp))
	a.CompleteFlag(cmd, "topic", a.CompleteTopics)
	a.CompleteFlag(cmd, "from", a.CompleteTopics)
	a.CompleteFlag(cmd, "to", a.CompleteTopics)
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

// refuseEmpty returns a usage error if one of the flags was given with an empty value. Otherwise an unset variable
// in a script would disable the filter and select every dead letter.
func refuseEmpty(cmd *cobra.Command, flags ...string) error {
	for _, name := range flags {
		if f := cmd.Flag(name); f.Changed && strings.Trim(f.Value.String(), "[] ") == "" {
			return failure.Usagef("--%s is empty: give it a value, or leave it out", name)
		}
	}
	return nil
}

type resendResult struct {
	resend.Report
	Result  string `json:"result"`  // Result is "would-send", "sent" or "stopped".
	Cluster string `json:"cluster"` // Cluster is the profile name and the address of the cluster.
}

func (a *app) resend(ctx context.Context, order resend.Request, yes, dryRun bool) error {
	// Stop the timer for an unresponsive cluster: reading many dead letters takes long, and each request has its
	// own timeout.
	a.NoAnswerTimer.Stop()
	p, err := resend.Prepare(ctx, a.Conn, order)
	if err != nil {
		return err
	}
	if p.Jobs > 0 {
		without := slices.Clone(order.Topics) // A deleted topic may still have jobs, which --to can send elsewhere.
		for _, t := range p.Topics {
			without = slices.DeleteFunc(without, func(name string) bool { return name == t.Topic })
		}
		if err := a.RequireTopics(ctx, without); err != nil {
			return err
		}
	}
	planned := func(page *connect.Page, wide bool) { writeResendPlan(page, order, p.Report, wide) }
	if dryRun || p.Jobs == 0 {
		result := "sent"
		if dryRun {
			result = "would-send"
			defer a.Talk("nothing was changed on %s", a.Target)
		} else {
			defer a.Talk("no job was sent on %s", a.Target)
		}
		// With --from, no earlier step notices a misspelt group.
		if order.From != "" && p.IsWhole() && p.Jobs+p.SentBefore+p.NotPicked == 0 {
			defer a.Talk("topic %s has no dead letters of group %s; check both names",
				display.Clean(p.DeadLetterTopic), display.Clean(p.Group))
		}
		return display.CmpOr(a.Show(resendResult{p.Report, result, a.Target}, planned), statusOf(p.Report))
	}
	if err := a.Preview(yes, planned); err != nil {
		return err
	}
	where := "their topics"
	if p.To != "" {
		where = "topic " + display.Clean(p.To)
	}
	if err := a.Confirm(yes, fmt.Sprintf("This sends %s to %s on %s.", units.Plural(p.Jobs, "job"), where, a.Target)); err != nil {
		return err
	}
	a.NoAnswerTimer.Stop()
	done, stopped := p.Send(ctx)
	result := resendResult{done, "sent", a.Target}
	if stopped != nil {
		result.Result = "stopped"
	}
	err = a.Show(result, func(page *connect.Page, wide bool) {
		page.Line("")
		page.Line("sent %s on %s; %s sent by other runs, %d not picked, and %d cannot go", units.Plural(done.Jobs, "job"), a.Target,
			units.PluralAs(done.SentBefore, "dead letter was", "dead letters were"), done.NotPicked, done.Left)
		if done.Left != p.Left || len(done.Unread) != len(p.Unread) {
			writeUnsent(page, done, wide)
		}
	})
	if errors.Is(stopped, context.Canceled) {
		stopped = errors.New("interrupted")
	}
	if stopped != nil {
		a.Talk("not all dead letters were sent: the same command goes on where this one has stopped")
	}
	return display.CmpOr(stopped, display.CmpOr(err, statusOf(done)))
}

func statusOf(r resend.Report) error {
	if r.IsWhole() {
		return nil
	}
	return command.Exit(command.ExitUnknown)
}

func writeResendPlan(page *connect.Page, order resend.Request, r resend.Report, wide bool) {
	page.Line("Group:           %s", r.Group)
	page.Line("Dead letters in: %s", r.DeadLetterTopic)
	if !order.Since.IsZero() {
		page.Line("Since:           %s", order.Since.UTC().Format(time.RFC3339))
	}
	if !order.Until.IsZero() {
		page.Line("Until:           %s", order.Until.UTC().Format(time.RFC3339))
	}
	page.Line("To send:         %d", r.Jobs)
	if r.MaybeSent > 0 {
		page.Line("Sent before:     unknown, at least %d", r.SentBefore)
	} else {
		page.Line("Sent before:     %d", r.SentBefore)
	}
	page.Line("Duplicates:      %d", r.Duplicates)
	page.Line("Not picked:      %d", r.NotPicked)
	page.Line("Left:            %d", r.Left)
	page.Line("Expired:         %s", r.Counts.ExpiredText())
	var rows [][]any
	for _, t := range r.Topics {
		rows = append(rows, []any{display.Clean(t.Topic), t.Jobs, display.Clean(display.Dash(strings.Join(t.OtherGroups, ", ")))})
	}
	if len(rows) > 0 {
		page.Line("")
		page.Grid([]any{"TOPIC", "JOBS", "OTHER GROUPS THAT GET THEM AGAIN"}, rows)
	}
	if r.GroupsUnknown != "" {
		page.Line("More groups may read these topics: %s", r.GroupsUnknown)
	}
	if r.StartUnknown != "" {
		page.Line("Whether the group gets the jobs is not known: %s", r.StartUnknown)
	}
	for _, text := range r.Warnings() {
		page.Line("warning: %s", text)
	}
	writeUnsent(page, r, wide)
}

func writeUnsent(page *connect.Page, r resend.Report, wide bool) {
	shown := r.LeftLetters
	if most := 20; !wide {
		shown = shown[:min(most, len(shown))]
	}
	var rows [][]any
	for _, l := range shown {
		rows = append(rows, []any{l.Partition, l.Offset, display.Clean(l.Topic), string(l.Reason), display.Clean(l.Why)})
	}
	if len(rows) > 0 {
		page.Line("")
		page.Line("These dead letters of %s are left:", r.DeadLetterTopic)
		page.Grid([]any{"PARTITION", "OFFSET", "TOPIC", "REASON", "WHY"}, rows)
	}
	if more := r.Left - int64(len(shown)); more > 0 {
		page.Line("and %d more; -O wide names the first %d", more, len(r.LeftLetters))
	}
	for _, u := range r.Unread {
		page.Line("Partition %d of %s may have more dead letters: %s", u.Partition, r.DeadLetterTopic, u.Why)
	}
}
