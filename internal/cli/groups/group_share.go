package groups

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/sharesettings"
	"holdfast/internal/platform/units"
)

var shareHeader = []any{"WAITING", "IN-FLIGHT", "OLDEST", "DEAD-LETTERS", "GIVEN-UP", "EXPIRED"}

// placeholderCells returns the same placeholder, such as "?" or "-", for every column of shareHeader.
func placeholderCells(placeholder string) []any {
	return slices.Repeat([]any{placeholder}, len(shareHeader))
}

func shareCells(q *lag.ShareStats, behindMs int64) []any {
	if !q.IsKnown() {
		return placeholderCells("?")
	}
	oldest := behindText(behindMs)
	if q.Waiting+q.InFlight+q.Archiving == 0 {
		oldest = "-"
	}
	return []any{boundCell(q.Waiting, q.WaitingAtMost), q.InFlight, oldest, q.DeadLetters, q.GivenUp, boundCell(q.Expired, q.ExpiredAtMost)}
}

func boundCell(n int64, isAtMost bool) any {
	if isAtMost {
		return fmt.Sprint("<=", n)
	}
	return n
}

// shareSummaryText formats the summary that `group describe` prints for a share group above the table of
// partitions.
func shareSummaryText(g lag.Group) string {
	var b strings.Builder
	line := func(name, text string) { fmt.Fprintf(&b, "%-17s%s\n", name+":", text) }
	figure := func(least int64) string { return sumText(least, g.Queue.IsKnown()) }
	bound := func(n int64, isAtMost bool, why string) string {
		switch {
		case !isAtMost:
			return figure(n)
		case g.Queue.IsKnown():
			return fmt.Sprintf("at most %d (%s)", n, why)
		}
		return fmt.Sprintf("unknown, at most %d in the partitions that are known", n)
	}
	line("Group", display.Clean(g.Group))
	line("State", g.State)
	line("Protocol", fmt.Sprintf("share (KIP-932), group epoch %d", g.Epoch))
	line("Coordinator", fmt.Sprint(g.Coordinator))
	line("Members", fmt.Sprint(len(g.Members)))
	line("Lag", lagText(g))
	line("Waiting", bound(g.LeastQueue.Waiting, g.LeastQueue.WaitingAtMost, "some offsets may have no job"))
	if g.LeastQueue.Paused > 0 {
		line("  Paused", figure(g.LeastQueue.Paused)+", until their next attempts")
	}
	line("In flight", figure(g.LeastQueue.InFlight))
	if g.LeastQueue.Archiving > 0 {
		line("Archiving", figure(g.LeastQueue.Archiving)+", whose dead letters are not written yet")
	}
	line("Accepted", figure(g.LeastQueue.Accepted))
	line("Dead letters", figure(g.LeastQueue.DeadLetters)+deadLetterTopicText(g))
	if c := g.DeadLetterCounts; c != nil {
		if text := c.SurplusText(g.LeastQueue.DeadLetters); text != "" && g.Queue.IsKnown() {
			line("  In the topic", text)
		}
		line("  Not resent", c.UnsentText())
		line("  Expired", c.ExpiredText())
	}
	line("Given up", figure(g.LeastQueue.GivenUp))
	line("Expired", bound(g.LeastQueue.Expired, g.LeastQueue.ExpiredAtMost, "some of the deleted offsets, or all, may have had no job"))
	line("Redeliveries", figure(g.LeastQueue.Redeliveries))
	line("Expired locks", figure(g.LeastQueue.ExpiredLocks))
	if g.LeastQueue.LocksExpire() {
		line("  What to do", g.LocksFix())
	}
	if places := g.AtLimit(); len(places) > 0 {
		line("At the limit", fmt.Sprintf("%s: new jobs wait behind %d unfinished ones", partitionsText(places), g.Settings.LocksMax))
		line("  What to do", lag.LimitAdvice)
	}
	if places := g.Uninitialized(); len(places) > 0 {
		line("Not begun", partitionsText(places)+": the jobs there are in no figure")
	}
	b.WriteString(blockingTxnsText(g))
	for _, j := range g.Blockages() {
		line("Stuck", partitionsText(j.Places)+": "+j.What)
		line("  Why", display.Clean(j.Why))
		line("  What to do", display.Clean(j.Fix))
	}
	return b.String()
}

func sumText(least int64, isWhole bool) string {
	switch {
	case isWhole:
		return fmt.Sprint(least)
	case least > 0:
		return fmt.Sprintf("unknown, at least %d", least)
	}
	return "unknown"
}

func deadLetterTopicText(g lag.Group) string {
	switch {
	case g.Settings == nil:
		return ""
	case g.Settings.DeadLetterTopic == "":
		return " (no dead letter topic: records that fail are given up)"
	}
	return " (topic " + display.Clean(g.Settings.DeadLetterTopic) + ")"
}

func (a *app) printShareGroup(g lag.Group, wide bool) error {
	text := shareSummaryText(g)
	var grid [][]any
	for _, p := range g.Offsets {
		start, cells := command.Offset(p.Committed), shareCells(p.Queue, p.BehindMs)
		if p.Queue == nil { // The group has no state in this partition yet.
			start = "-"
		}
		if p.Queue == nil && p.IsIdle() && p.End != lag.Unknown {
			cells = placeholderCells("-")
		}
		row := append([]any{display.Clean(p.Topic), p.Partition, start, command.Offset(p.End)}, cells...)
		if p.Error != "" {
			row = append(row, p.Error)
		}
		grid = append(grid, row)
	}
	if len(grid) > 0 {
		text += "\n" + command.GridText(append([]any{"TOPIC", "PARTITION", "START", "END"}, shareHeader...), grid)
	}
	if wide && len(g.Members) > 0 {
		var members [][]any
		for _, m := range g.Members {
			members = append(members, []any{display.Clean(m.Member), display.Clean(display.Dash(m.Client)),
				display.Clean(display.Dash(m.Host)), display.Clean(strings.Join(m.Topics, ","))})
		}
		text += "\n" + command.GridText([]any{"MEMBER", "CLIENT", "HOST", "TOPICS"}, members)
	}
	_, err := fmt.Fprint(a.Streams.Out, text)
	return err
}

// shareDeletePlan names the topics whose state `group offset-delete` is to delete from a share group, and holds the
// group's current start offsets.
type shareDeletePlan struct {
	group    string
	topics   []string
	progress plan.Progress
}

// deleteShareOffsets deletes a share group's state for whole topics, after confirmation. The
// DeleteShareGroupOffsets request cannot name single partitions.
func (a *app) deleteShareOffsets(ctx context.Context, adm *kadm.Client, p shareDeletePlan, yes, dryRun bool) error {
	var list []groupResult
	for _, o := range p.progress.Committed.Sorted() {
		if slices.Contains(p.topics, o.Topic) {
			list = append(list, groupResult{Group: p.group, Topic: o.Topic, Partition: &o.Partition, Result: "would-delete",
				Detail: "start offset " + command.Offset(o.At)})
		}
	}
	if missing := topicsWithout(list, p.topics); len(missing) > 0 || len(list) == 0 {
		return fmt.Errorf("share group %s has no state in %s", display.Clean(p.group), display.Clean(strings.Join(missing, ", ")))
	}
	if dryRun {
		return a.groupResults(list, nil)
	}
	question := fmt.Sprintf("Deleting the state of share group %s in %s on %s cannot be undone.",
		display.Clean(p.group), units.Plural(len(list), "partition"), a.Target)
	if err := a.Confirm(yes, question); err != nil {
		return err
	}
	var answers kadm.DeleteShareGroupOffsetsResponses
	err := sharesettings.AtCoordinator(ctx, adm, p.group, func() (err error) {
		answers, err = adm.DeleteShareGroupOffsets(ctx, p.group, p.topics...)
		return err
	})
	if err != nil {
		return fmt.Errorf("group %s: %w", display.Clean(p.group), err)
	}
	var firstErr error
	for i := range list {
		r := &list[i]
		r.Result, r.Detail = "deleted", ""
		if err, answered := answers.Lookup(r.Topic); err != nil || !answered {
			err = cmp.Or[error](err, kerr.UnknownServerError)
			r.Result, r.Error, firstErr = "failed", err.Error(), cmp.Or(firstErr, err)
		}
	}
	return a.groupResults(list, firstErr)
}
