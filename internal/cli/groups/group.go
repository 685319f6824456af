package groups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/resend"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/listing"
)

func (a *app) groupCommand() *cobra.Command {
	return command.Parent("group", "List, describe and delete consumer groups and share groups, and reset offsets", []string{"groups", "g"},
		a.groupListCommand(), a.groupDescribeCommand(), a.groupSeekCommand(), a.groupOffsetDeleteCommand(), a.groupDeleteCommand(),
		a.groupConfigCommand(), a.groupAcceptCommand(), a.groupResendCommand())
}

const groupDescribeLong = `LAG is the number of offsets between the committed one and the end. BEHIND is the
age of the oldest record that was not consumed: that of its timestamp, unless the
coordinator has seen the record arrive at another time. Offsets that were deleted before
the group read them are counted as expired unread.

Below the offsets come the latest joins, departures and refusals (-O wide shows more, with member ids),
and what was seen about the lag: for example, which offset has not moved since when, with the command
that reads its record. A departure shows whether the member had committed progress, and the reason it gave.

Records that the group has missed are listed with the time and the cause until you run
"group accept", even after later commits. If the group may have skipped records that still exist,
the output includes the command that plans a reset to them.

While a transaction is open, read_committed consumers stop at STABLE, the last stable
offset. STABLE-LAG counts up to there, and the transaction is named with its age.

For group.protocol=consumer or streams, each member is shown with its CURRENT and its TARGET
partitions. A member that delays the rebalance, because it has not yet released a partition, is
named.

A share group shows its queue: WAITING for a worker, IN-FLIGHT with one, and the age of the
OLDEST unfinished record. Since it began, records that have failed became DEAD-LETTERS, or were
GIVEN-UP if it has no dead letter topic; EXPIRED ones were deleted before they were finished.
A queue that is stuck says why, and what to do.

The exit status is 11 if an answer is missing. A warning says what is unknown.`

func (a *app) groupDescribeCommand() *cobra.Command {
	var watch bool
	cmd := &cobra.Command{Use: "describe GROUP|PATTERN...", Aliases: []string{"desc", "info", "lag"},
		Short: "Show members, offsets and lag of consumer groups", Long: groupDescribeLong,
		Args: command.ArgRange(1, command.Unlimited), ValidArgsFunction: a.CompleteGroups,
		Example: "  holdfast group describe billing\n  holdfast group describe 'billing-*' --watch\n  holdfast group describe billing -O json | jq '.[0].lag'",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			describe := func(ctx context.Context, adm *kadm.Client) error { return a.describeGroups(ctx, adm, args) }
			if watch {
				return a.Watch(cmd, describe)
			}
			return a.Ask(cmd, describe)
		})}
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "refresh every second until Ctrl-C")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

// matchingGroups are the groups that names and patterns choose.
func (a *app) matchingGroups(ctx context.Context, names []string) (_ []string, isComplete bool, _ error) {
	if !slices.ContainsFunc(names, command.IsPattern) {
		return names, true, nil
	}
	short, cancel := context.WithTimeout(ctx, describeMax)
	defer cancel()
	all, err := listing.Groups(short, a.Client)
	if err != nil {
		return nil, false, err
	}
	names, err = command.Matching(names, all.Names(), "group")
	return names, a.warnOfCoverage(all.Coverage), err
}

// coordinatorMax is how long another broker may take to coordinate the groups of one that
// has gone.
const coordinatorMax = 5 * time.Second

// describeMax is how long group describe waits for each round of answers, and group list for the names of the groups.
// Three such waits fit into the time of a command.
const describeMax = ops.RequestTimeout / 3

func (a *app) source(patience time.Duration) lag.Source {
	return lag.Source{Conn: a.Conn, Timeout: patience}
}

// lags waits for coordinators that are being replaced.
func (a *app) lags(ctx context.Context, names []string) ([]lag.Group, error) {
	for began, isFirst := a.Streams.Clock.Now(), true; ; isFirst = false {
		lags := a.source(describeMax).Lags(ctx, names)
		var gone error
		for _, l := range lags {
			gone = display.CmpOr(gone, l.Err)
		}
		if isFirst && ctx.Err() == nil && (errors.Is(gone, context.DeadlineExceeded) || errors.Is(gone, os.ErrDeadlineExceeded)) {
			// A frozen coordinator has been replaced by now, but the client keeps asking it until the broker list is refreshed.
			a.SkipUnresponsive(ctx)
			if _, err := ops.ListBrokers(ctx, a.Client); err == nil {
				continue
			}
		}
		if !ops.IsUnavailable(gone) && !errors.Is(gone, kerr.CoordinatorNotAvailable) && !errors.Is(gone, kerr.NotCoordinator) {
			return lags, nil
		}
		if a.Streams.Clock.Since(began) > coordinatorMax || !clock.Wait(ctx, a.Streams.Clock, ops.HealthEvery, nil) {
			return nil, failure.WithFix(fmt.Errorf("the coordinator of group %s is down, and no other broker has taken over: %w", display.Clean(strings.Join(names, ", ")), gone),
				"Its offsets are safe in __consumer_offsets; `holdfast topic describe __consumer_offsets` shows what each partition waits for.")
		}
	}
}

func (a *app) describeGroups(ctx context.Context, adm *kadm.Client, names []string) error {
	names, isComplete, err := a.matchingGroups(ctx, names)
	if err != nil {
		return err
	}
	list, err := a.lags(ctx, names)
	if err != nil {
		return err
	}
	gaps := a.source(describeMax).FindHistory(ctx, list)
	a.source(describeMax).FindRefused(ctx, list)
	for _, g := range list {
		if _, denied := errors.AsType[*kadm.AuthError](g.Err); denied {
			return g.Err
		}
		if refusal := g.LastRefusal(); refusal != "" && g.IsNotFound() {
			return failure.WithFix(fmt.Errorf("describe group %s: %w", display.Clean(g.Group), kerr.GroupIDNotFound), "%s", refusal)
		}
		if g.Err != nil || g.IsNotFound() {
			return fmt.Errorf("describe group %s: %w", display.Clean(g.Group), display.CmpOr(g.Err, kerr.GroupIDNotFound))
		}
	}
	gaps = append(gaps, a.source(describeMax).Explain(ctx, list, lag.ReadBudget{})...)
	resend.AddCounts(ctx, a.Conn, list)
	addExplanations(list)
	var rows []any
	for _, g := range list {
		rows = append(rows, g)
	}
	defer a.TellTroubles(ctx)
	err = a.Print(command.Listing{Value: list, Rows: rows, Text: func(wide bool) error {
		for i, g := range list {
			if i > 0 {
				fmt.Fprintln(a.Streams.Out)
			}
			if err := a.printGroup(g, wide); err != nil {
				return err
			}
			fmt.Fprint(a.Streams.Out, eventsText(g.History, wide), causesText(g), deletedTopicsText(g))
			if err := a.printMissed(g); err != nil {
				return err
			}
		}
		return nil
	}})
	if err != nil {
		return err
	}
	if hasGaps, hasUnanswered := a.warnOfFailedLookups(gaps), a.warnOfUnknownLag(list); hasGaps || hasUnanswered || !isComplete {
		return command.Exit(command.ExitUnknown)
	}
	return nil
}

// recordsText is a lag for people.
func recordsText(n int64) string {
	if n == lag.Unknown {
		return "unknown"
	}
	return units.Plural(n, "record")
}

// totalText formats one of a group's total lags. The total is only a lower bound if it omits partitions that hold
// records but have no committed offset.
func totalText(g lag.Group, total int64) string {
	if g.HasUnstarted && total != lag.Unknown {
		return "at least " + recordsText(total)
	}
	return recordsText(total)
}

func lagText(g lag.Group) string {
	switch {
	case g.IsLagWhole() && g.IsLagAtMost():
		return fmt.Sprintf("at most %s, %s behind", recordsText(g.Lag), behindText(g.BehindMs))
	case g.Lag != lag.Unknown && !g.IsLagAtMost():
		return fmt.Sprintf("%s, %s behind", totalText(g, g.Lag), behindText(g.BehindMs))
	case g.LeastLag > 0 && !g.IsLagAtMost():
		return "unknown, at least " + recordsText(g.LeastLag)
	}
	return "unknown"
}

func (a *app) printGroup(g lag.Group, wide bool) error {
	if g.IsShare() {
		return a.printShareGroup(g, wide)
	}
	out := a.Streams.Out
	fmt.Fprintf(out, "Group:           %s\nState:           %s\nAssignor:        %s\nCoordinator:     %d\nMembers:         %d\n",
		display.Clean(g.Group), g.State, display.Clean(display.Dash(g.Assignor)), g.Coordinator, len(g.Members))
	if ageMs, ok := g.OutsideCommit(); ok && g.Lag > 0 {
		fmt.Fprintf(out, "Last progress:   %s ago, by a client that is no member, as with assign() or a reset\n", units.Millis(ageMs))
	}
	fmt.Fprintf(out, "Lag:             %s\n", lagText(g))
	fmt.Fprintf(out, "Protocol:        %s\n", protocolText(g))
	if g.Unread > 0 {
		fmt.Fprintf(out, "Expired unread:  %s deleted before the group committed that far\n", units.Plural(g.Unread, "offset"))
	}
	if g.Unlisted > 0 {
		fmt.Fprintf(out, "Not listed:      %s, missing or hidden from you\n", units.Plural(g.Unlisted, "more assigned partition"))
	}
	held := blockingTxnsText(g)
	fmt.Fprint(out, held, pendingText(g), pendingRevocationsText(g))
	if len(g.Offsets) > 0 {
		fmt.Fprintln(out)
		members := wide || alike(g.Members)
		var grid [][]any
		for _, p := range g.Offsets {
			lag, late := "?", behindText(p.BehindMs)
			if p.Lag >= 0 {
				lag = fmt.Sprint(p.Lag)
			} else if p.Committed < 0 && p.Error == "" {
				lag, late = "-", "-"
			}
			committed := "-"
			if p.Committed >= 0 {
				committed = fmt.Sprint(p.Committed)
			}
			row := []any{display.Clean(p.Topic), p.Partition, committed, command.Offset(p.End), lag, late, display.Clean(display.Dash(p.Client)), display.Clean(display.Dash(p.Host))}
			if held != "" {
				row = slices.Insert(row, afterLag, any(command.Offset(p.Stable)), any(stableLag(p, lag)))
			}
			if members {
				row = append(row, display.Clean(display.Dash(p.Member)))
			}
			if wide {
				row = append(row, display.Clean(display.Dash(p.Metadata)))
			}
			if p.Error != "" {
				row = append(row, p.Error)
			}
			grid = append(grid, row)
		}
		header := []any{"TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "BEHIND", "CLIENT", "HOST"}
		if held != "" {
			header = slices.Insert(header, afterLag, "STABLE", "STABLE-LAG")
		}
		if members {
			header = append(header, "MEMBER")
		}
		if wide {
			header = append(header, "METADATA")
		}
		if err := a.Grid(header, grid); err != nil {
			return err
		}
	}
	return a.printMembers(out, g, wide)
}

func protocolText(g lag.Group) string {
	switch g.Type {
	case lag.Consumer:
		return fmt.Sprintf("consumer (KIP-848), group epoch %d", g.Epoch)
	case lag.Streams:
		return fmt.Sprintf("streams (KIP-1071), group epoch %d", g.Epoch)
	}
	return "classic"
}

// afterLag is the column behind LAG.
const afterLag = 5

// stableLag is the cell of that lag. Where there is no lag, it is the same sign.
func stableLag(p lag.PartitionLag, sign string) string {
	if p.Lag < 0 {
		return sign
	}
	return command.Offset(p.StableLag)
}

// alike reports whether client and host do not tell the members apart.
func alike(members []lag.Member) bool {
	seen := map[[2]string]bool{}
	for _, m := range members {
		who := [2]string{m.Client, m.Host}
		if seen[who] {
			return true
		}
		seen[who] = true
	}
	return false
}

func (a *app) printMembers(out io.Writer, g lag.Group, wide bool) error {
	if !wide && g.Type == lag.Classic || len(g.Members) == 0 {
		return nil
	}
	fmt.Fprintln(out)
	if g.Type == lag.Consumer || g.Type == lag.Streams {
		return a.printAssignments(g, wide)
	}
	var grid [][]any
	for _, m := range g.Members {
		grid = append(grid, []any{display.Clean(m.Member), display.Clean(display.Dash(m.Instance)), display.Clean(display.Dash(m.Client)), display.Clean(display.Dash(m.Host)), m.Partitions})
	}
	return a.Grid([]any{"MEMBER", "INSTANCE", "CLIENT", "HOST", "PARTITIONS"}, grid)
}

// behindText formats how far a group is behind in time, or "?" if that is unknown.
func behindText(ms int64) string {
	if ms < 0 {
		return "?"
	}
	return units.Millis(ms)
}

// groupResult is what became of a group or of its offset in one partition.
type groupResult struct {
	Group     string `json:"group"`
	Topic     string `json:"topic,omitempty"`
	Partition *int32 `json:"partition,omitempty"`
	Result    string `json:"result"` // deleted, would-delete, accepted, would-accept, failed
	Detail    string `json:"detail,omitempty"`
	Error     string `json:"error,omitempty"`
	Cluster   string `json:"cluster"` // its profile and address
}

func (a *app) groupResults(list []groupResult, firstErr error) error {
	rows := make([]any, len(list))
	for i := range list {
		list[i].Cluster = a.Target
		rows[i] = list[i]
	}
	err := a.Print(command.Listing{Value: list, Rows: rows, Text: func(bool) error {
		for _, r := range list {
			if r.Error != "" {
				continue
			}
			text := display.Clean(r.where()) + ": " + r.Result
			if r.Detail != "" {
				text += " (" + r.Detail + ")"
			}
			if _, err := fmt.Fprintln(a.Streams.Out, text+" on "+r.Cluster); err != nil {
				return err
			}
		}
		return nil
	}})
	if err != nil || firstErr == nil {
		return err
	}
	for _, r := range list {
		if r.Error != "" {
			a.Talk("error: %s: %s", display.Clean(r.where()), r.Error)
		}
	}
	var f *failure.Failure
	if errors.As(connect.Explain(nil, a.Needs.Explain(firstErr)), &f) && f.Fix != "" {
		a.Talk("  %s", strings.ReplaceAll(f.Fix, "\n", "\n  "))
	}
	return command.Exit(command.ExitFailed)
}

func (r groupResult) where() string {
	switch {
	case r.Partition != nil:
		return fmt.Sprintf("%s %s/%d", r.Group, r.Topic, *r.Partition)
	case r.Topic != "":
		return r.Group + " " + r.Topic
	}
	return r.Group
}

func (a *app) groupDeleteCommand() *cobra.Command {
	var yes, dryRun bool
	cmd := &cobra.Command{Use: "delete GROUP...", Aliases: []string{"rm"}, Short: "Delete consumer groups and their offsets permanently",
		Args: command.ArgRange(1, command.Unlimited), ValidArgsFunction: a.CompleteGroups,
		Long: "A share group is deleted with its state. The broker refuses to delete a group that has members: stop\n" +
			"its consumers first.",
		Example: "  holdfast group delete billing --dry-run\n  holdfast group delete billing --yes",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			return a.AskAfter(cmd, func(ctx context.Context, _ *kadm.Client) error { return a.deleteGroups(ctx, args, yes, dryRun) })
		})}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show what would be lost, but delete nothing")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

// withoutOffsets says what a deletion of committed offsets can lose.
const withoutOffsets = "Consumers that come back begin where auto.offset.reset says. " +
	"With latest, they skip the records that they have not read."

// inVisibleTopics follows a count that may leave out topics.
const inVisibleTopics = " in visible topics"

func (a *app) deleteGroups(ctx context.Context, names []string, yes, dryRun bool) error {
	names = command.Distinct(names)
	p, err := plan.DeleteGroups(ctx, a.Conn, names...)
	if errors.Is(err, kerr.GroupIDNotFound) { // A group that exists may have * or ? in its name.
		return display.CmpOr(command.RefusePatterns(names...), err)
	}
	if err != nil {
		return err
	}
	for _, d := range p.Groups {
		if d.Denied != nil {
			return failure.WithFix(d.Denied, "Nothing was deleted.")
		}
		if d.LikelyRefusal != nil && len(names) > 1 && !dryRun { // A single group is left to the broker.
			return failure.WithFix(d.LikelyRefusal, "Nothing was deleted.")
		}
	}
	planned, offsets := a.showGroupDeletion(ctx, p)
	counted := units.Plural(offsets, "committed offset")
	if p.MayOmitOffsets {
		counted += inVisibleTopics
		a.Talk("Offsets in topics that this user may not describe are deleted too, but are not counted.")
	}
	if offsets > 0 || p.MayOmitOffsets {
		a.Talk(withoutOffsets)
	}
	if dryRun {
		return a.groupResults(planned, nil)
	}
	for _, r := range planned {
		a.Talk("%s: %s", display.Clean(r.Group), r.Detail)
	}
	if err := a.Confirm(yes, fmt.Sprintf("Deleting %s with %s on %s cannot be undone.",
		units.Plural(len(names), "group"), counted, a.Target)); err != nil {
		return err
	}
	results, err := p.Apply(ctx)
	if err != nil {
		return err
	}
	var list []groupResult
	for _, r := range results {
		if r.Err != nil {
			list = append(list, groupResult{Group: r.Group, Result: "failed", Error: r.Err.Error()})
			continue
		}
		list = append(list, groupResult{Group: r.Group, Result: "deleted"})
	}
	return a.groupResults(list, ops.WithoutMessage(plan.FirstError(results, nil)))
}

// showGroupDeletion prints the plan's warnings. It returns a "would-delete" result for each group, and the number of
// their committed offsets.
func (a *app) showGroupDeletion(ctx context.Context, p plan.GroupsDeletion) (list []groupResult, offsets int) {
	for _, d := range p.Groups {
		if d.LikelyRefusal != nil {
			a.Talk("warning: %v", d.LikelyRefusal)
		}
		offsets += d.Offsets
		state := strings.ToLower(a.stateOf(ctx, d.DescribedGroup))
		detail := fmt.Sprintf("%s, %s, %s", state, units.Plural(len(d.Members), "member"), units.Plural(d.Offsets, "committed offset"))
		if d.IsShare {
			detail = fmt.Sprintf("share group, %s, %s, state in %s, unfinished: %s",
				state, units.Plural(len(d.Members), "member"), units.Plural(d.Offsets, "partition"), recordsText(d.Unfinished))
		}
		if p.MayOmitOffsets {
			detail += inVisibleTopics
		}
		list = append(list, groupResult{Group: d.Group, Result: "would-delete", Detail: detail})
	}
	return list, offsets
}

func (a *app) groupOffsetDeleteCommand() *cobra.Command {
	var topics []string
	var yes, dryRun bool
	cmd := &cobra.Command{Use: "offset-delete GROUP --topic TOPIC", Short: "Delete the offsets that a group committed for topics",
		Args: command.ArgRange(1, 1), ValidArgsFunction: a.CompleteGroups,
		Long: "The group then continues as if it had never read the topics. The broker refuses a topic that members\n" +
			"of the group are reading.",
		Example: "  holdfast group offset-delete billing --topic orders --dry-run\n  holdfast group offset-delete billing --topic orders --yes",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			return a.AskAfter(cmd, func(ctx context.Context, adm *kadm.Client) error {
				if err := command.RefusePatterns(topics...); err != nil {
					return err
				}
				progress, err := plan.ProgressOf(ctx, adm, args[0])
				if err != nil {
					return err
				}
				if progress.IsShare() {
					return a.deleteShareOffsets(ctx, adm, shareDeletePlan{args[0], topics, progress}, yes, dryRun)
				}
				plan, err := offsetPlan(ctx, adm, args[0], topics)
				if err != nil {
					return err
				}
				a.Talk(withoutOffsets)
				if dryRun {
					return a.groupResults(plan, nil)
				}
				return a.deleteOffsets(ctx, adm, plan, yes)
			})
		})}
	cmd.Flags().StringSliceVarP(&topics, "topic", "t", nil, "the topics; may be repeated")
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show what would be lost, but delete nothing")
	_ = cmd.MarkFlagRequired("topic")
	a.CompleteFlag(cmd, "topic", a.CompleteTopics)
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

// offsetPlan is what offset-delete takes: what the group has committed.
func offsetPlan(ctx context.Context, adm *kadm.Client, group string, topics []string) ([]groupResult, error) {
	committed, err := adm.FetchOffsetsForTopics(ctx, group, topics...)
	if err != nil {
		return nil, fmt.Errorf("group %s: %w", display.Clean(group), err)
	}
	var plan []groupResult
	for _, p := range committed.Sorted() {
		if p.At >= 0 {
			plan = append(plan, groupResult{Group: group, Topic: p.Topic, Partition: &p.Partition, Result: "would-delete", Detail: fmt.Sprintf("committed %d", p.At)})
		}
	}
	if missing := topicsWithout(plan, topics); len(missing) > 0 || len(plan) == 0 {
		return nil, fmt.Errorf("group %s has committed nothing for %s", display.Clean(group), display.Clean(strings.Join(missing, ", ")))
	}
	return plan, nil
}

// topicsWithout returns those of the topics that have no result.
func topicsWithout(results []groupResult, topics []string) []string {
	return slices.DeleteFunc(slices.Clone(topics), func(topic string) bool {
		return slices.ContainsFunc(results, func(r groupResult) bool { return r.Topic == topic })
	})
}

func (a *app) deleteOffsets(ctx context.Context, adm *kadm.Client, plan []groupResult, yes bool) error {
	group := plan[0].Group
	set := kadm.TopicsSet{}
	for _, r := range plan {
		set.Add(r.Topic, *r.Partition)
	}
	if err := a.Confirm(yes, fmt.Sprintf("Deleting %s of group %s on %s cannot be undone.",
		units.Plural(len(plan), "committed offset"), group, a.Target)); err != nil {
		return err
	}
	resp, err := adm.DeleteOffsets(ctx, group, set)
	if err != nil {
		return err
	}
	var firstErr error
	for i := range plan {
		r := &plan[i]
		r.Result, r.Detail = "deleted", ""
		if err, _ := resp.Lookup(r.Topic, *r.Partition); err != nil {
			r.Result, r.Error, firstErr = "failed", err.Error(), display.CmpOr(firstErr, err)
		}
	}
	return a.groupResults(plan, firstErr)
}
