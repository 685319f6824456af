package cluster

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cli/topics"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// stateUp is the State that the controller reports for a live broker.
const stateUp = "up"

func isStaying(b reassignment.BrokerStatus) bool { return b.Stage == meta.Staying.String() }

// printMoves prints the cluster's current reassignments or, if isPlan is set, the proposed ones.
func printMoves(a *app, s reassignment.Status, isPlan bool) error {
	return a.Print(command.Listing{Value: s, Text: func(wide bool) error {
		shown := display.SomeShown
		if wide {
			shown = reassignment.ListedMax
		}
		parts := []string{brokerTableText(s), trafficText(s), hotText(s, shown), movesText(s, shown), stuckText(s, shown),
			summaryText(s, isPlan)}
		if !isPlan {
			parts = append(parts, strings.Join(continuousLines(s.Continuous, wide), "\n"))
		}
		_, err := io.WriteString(a.Streams.Out, strings.Join(slices.DeleteFunc(parts, func(p string) bool { return p == "" }), "\n\n")+"\n")
		return err
	}})
}

// brokerTableText formats a table with each broker's replicas, leaders and bytes. A value that the reassignments
// change is shown as "now -> after".
func brokerTableText(s reassignment.Status) string {
	change := func(now, after any) string { return changeText(s, now, after) }
	var grid [][]any
	for _, b := range s.Brokers {
		state, disk := b.State, "?"
		if b.DownMs > 0 {
			state += " for " + units.Millis(b.DownMs)
		}
		if !isStaying(b) {
			state += ", " + b.Stage
		}
		if b.DiskPercent >= 0 {
			disk = fmt.Sprintf("%d%%", b.DiskPercent)
		}
		if b.DiskPercent >= 0 && b.Now.DiskPercent > 0 {
			disk = change(disk, fmt.Sprintf("%d%%", b.After.DiskPercent))
		}
		if b.Crowded {
			disk += ", takes no more"
		}
		replicas, leaders := change(b.Now.Replicas, b.After.Replicas), b.Now.Leaders
		if actual := b.Actual; actual != nil {
			state, leaders = state+conditionText(actual), actual.Leaders
			if actual.InSync < b.Now.Replicas {
				replicas += fmt.Sprintf(" (%d in sync)", actual.InSync)
			}
		}
		grid = append(grid, []any{fmt.Sprint(b.ID), display.Dash(b.Rack), state, replicas,
			change(leaders, b.After.Leaders), change(units.Size(b.Now.Bytes), units.Size(b.After.Bytes)), disk})
	}
	return gridText([]any{"BROKER", "RACK", "STATE", "REPLICAS", "LEADERS", "BYTES", "DISK"}, grid, len(grid))
}

// conditionText returns the words that follow a broker's state if the broker cannot carry its load.
func conditionText(actual *reassignment.ActualLoad) string {
	switch {
	case actual.DiskFull:
		return ", disk full"
	case actual.Demoted:
		return ", demoted"
	}
	return ""
}

// movesText formats the running and planned reassignments, the largest first, so that empty partitions of internal
// topics do not crowd out the others.
func movesText(s reassignment.Status, shown int) string {
	var grid [][]any
	add := func(moves []reassignment.MoveStatus, state string) {
		moves = slices.Clone(moves)
		slices.SortStableFunc(moves, func(x, y reassignment.MoveStatus) int { return cmp.Compare(y.BytesLeft, x.BytesLeft) })
		for _, m := range moves[:min(len(moves), shown)] {
			is := state
			if m.Waits != "" {
				is = "waits: " + m.Waits
			}
			grid = append(grid, []any{m.String(), idsText(m.From), idsText(m.To), m.Cause, copyText(m), is})
		}
	}
	add(s.Running, "under way")
	add(s.Planned, "planned")
	return gridText([]any{"PARTITION", "FROM", "TO", "CAUSE", "TO COPY", "STATE"}, grid, s.RunningCount+s.PlannedCount)
}

// copyText formats the bytes that a reassignment still has to copy, or "leader only" if it only reorders the
// replicas.
func copyText(m reassignment.MoveStatus) string {
	if m.Cause != "cancel" && slices.Equal(slices.Sorted(slices.Values(m.From)), slices.Sorted(slices.Values(m.To))) {
		return "leader only"
	}
	return units.Size(m.BytesLeft)
}

func stuckText(s reassignment.Status, shown int) string {
	var grid [][]any
	for _, x := range s.Stuck[:min(len(s.Stuck), shown)] {
		grid = append(grid, []any{x.String(), x.Reason})
	}
	return gridText([]any{"CANNOT MOVE", "WHY"}, grid, s.StuckCount)
}

// gridText formats a table without a final line break, and notes how many rows are omitted from the total `of`. It
// returns "" if there are no rows.
func gridText(header []any, rows [][]any, of int) string {
	if len(rows) == 0 {
		return ""
	}
	text := strings.TrimSuffix(command.GridText(header, rows), "\n")
	if of > len(rows) {
		text += fmt.Sprintf("\nand %d more; -O wide lists up to %d", of-len(rows), reassignment.ListedMax)
	}
	return text
}

func idsText(ids []kafka.BrokerID) string {
	list := make([]int32, len(ids))
	for i, id := range ids {
		list[i] = int32(id)
	}
	return topics.IDs(list)
}

func summaryText(s reassignment.Status, isPlan bool) string {
	lines := []string{"No reassignment is running or planned."}
	if s.RunningCount+s.PlannedCount > 0 {
		left := ops.TimeLeft(s)
		if s.HasEstimate() {
			left += " at " + config.MoveRateKey
		}
		lines[0] = fmt.Sprintf("%s under way and %d planned: %s to copy, %s.",
			units.Plural(s.RunningCount, "reassignment"), s.PlannedCount, units.Size(s.BytesLeft), left)
	}
	if s.Unthrottled {
		lines = append(lines, config.MoveRateKey+" does not limit an operator's reassignment, or a partition below min.insync.replicas.")
	}
	for _, b := range s.Brokers {
		if b.Actual != nil && b.Actual.BytesBehind > 0 {
			lines = append(lines, fmt.Sprintf("The replicas of broker %d that are not in sync have %s left to copy.", b.ID,
				units.Size(b.Actual.BytesBehind)))
		}
	}
	if s.StuckCount > 0 {
		lines = append(lines, units.Plural(s.StuckCount, "partition")+" cannot be reassigned.")
	}
	if s.Waits != "" {
		lines = append(lines, "The balance waits: "+display.Clean(s.Waits)+".")
	} else if s.Balancing && !isPlan {
		lines = append(lines, "A balance is under way.")
	}
	if !isPlan {
		lines = append(lines, policyLines(s)...)
	}
	return strings.Join(lines, "\n")
}

// policyLines describes whether the cluster replaces the replicas of dead brokers automatically, and lists the
// decommissioned brokers.
func policyLines(s reassignment.Status) (lines []string) {
	switch after := time.Duration(s.ReplaceAfterMs) * time.Millisecond; {
	case after < 0:
		lines = append(lines, fmt.Sprintf("The replicas of a dead broker are not replaced (%s=-1).", config.ReplaceAfterKey))
	case len(s.NotReplaced) > 0:
		lines = append(lines, "The replicas of broker "+idsText(s.NotReplaced)+" are not replaced while several brokers are down. "+
			"Decommission those that are gone for good.")
	default:
		lines = append(lines, fmt.Sprintf(
			"The replicas of a broker that is down for %s are replaced (%s), if another broker can take them.",
			after, config.ReplaceAfterKey))
	}
	if len(s.Retired) > 0 {
		lines = append(lines, "Decommissioned: "+idsText(s.Retired)+".")
	}
	return lines
}

// progressOf summarises the remaining reassignments under the heading `what`, with the first reason why any of them
// is blocked.
func progressOf(s reassignment.Status, what string) connect.Progress {
	p := connect.Progress{Waits: what, Figures: fmt.Sprintf("%s and %s left, %s",
		units.Plural(s.RunningCount+s.PlannedCount, "reassignment"), units.Size(s.BytesLeft), ops.TimeLeft(s))}
	if s.RunningCount+s.PlannedCount == 0 {
		p.Figures = ""
	}
	switch at := slices.IndexFunc(s.Running, func(m reassignment.MoveStatus) bool { return m.Waits != "" }); {
	case len(s.Stuck) > 0:
		p.Waits += fmt.Sprintf("; %s cannot be reassigned, such as %s: %s",
			units.Plural(s.StuckCount, "partition"), s.Stuck[0].Place, s.Stuck[0].Reason)
	case s.Waits != "":
		p.Waits += "; " + s.Waits
	case at >= 0:
		p.Waits += "; " + s.Running[at].Waits
	}
	return p
}

// drainProgress returns the progress of moving all replicas off the given brokers. It returns the zero Progress
// once they hold none.
func drainProgress(s reassignment.Status, ids []int32) connect.Progress {
	holding := slices.DeleteFunc(slices.Clone(ids), func(id int32) bool {
		b := brokerIn(s, id)
		return b == nil || b.Now.Replicas == 0
	})
	if len(holding) == 0 {
		return connect.Progress{}
	}
	return progressOf(s, "broker "+topics.IDs(holding)+" still holds replicas")
}
