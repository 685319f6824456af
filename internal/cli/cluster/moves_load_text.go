package cluster

import (
	"fmt"
	"time"

	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/config"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
)

// decisionsShown is how many decisions of continuous balancing `cluster moves` lists without -O wide.
const decisionsShown = 3

// changeText formats a value as "now -> after" if the reassignments change it.
func changeText(s reassignment.Status, now, after any) string {
	if now == after || s.RunningCount+s.PlannedCount == 0 {
		return fmt.Sprint(now)
	}
	return fmt.Sprint(now, " -> ", after)
}

// trafficText formats a table with each broker's traffic before and after the reassignments, or says why the traffic
// is unknown. It returns "" if the status says nothing about traffic.
func trafficText(s reassignment.Status) string {
	switch {
	case !s.TrafficKnown && !s.Balancing && s.RunningCount+s.PlannedCount > 0:
		return "" // How a balance would work says nothing about these reassignments.
	case s.TrafficUnknown != "":
		return "The traffic is not known: " + display.Clean(s.TrafficUnknown) + ".\nWithout it, a balance spreads each topic evenly."
	case s.Continuous == nil:
		return ""
	case !s.TrafficKnown:
		return "The brokers have almost no traffic, so a balance spreads each topic evenly."
	}
	rate := func(now, after int64) string { return changeText(s, units.Rate(now), units.Rate(after)) }
	var grid [][]any
	for _, b := range s.Brokers {
		if b.State != stateUp {
			grid = append(grid, []any{fmt.Sprint(b.ID), "?", "?", "?"})
			continue
		}
		grid = append(grid, []any{fmt.Sprint(b.ID), rate(b.Now.WriteRate, b.After.WriteRate), rate(b.Now.LeaderIn, b.After.LeaderIn),
			rate(b.Now.LeaderOut, b.After.LeaderOut)})
	}
	return gridText([]any{"BROKER", "DISK WRITES", "LEADER IN", "LEADER OUT"}, grid, len(grid))
}

// hotText lists the partitions whose traffic makes an even load impossible.
func hotText(s reassignment.Status, shown int) string {
	var grid [][]any
	for _, h := range s.Hot[:min(len(s.Hot), shown)] {
		grid = append(grid, []any{h.Place.String(), units.Rate(h.In), units.Rate(h.Out), h.Reason})
	}
	return gridText([]any{"HOT PARTITION", "IN", "OUT", "PROBLEM"}, grid, len(s.Hot))
}

// continuousLines describes the state of continuous balancing, with its latest decisions.
func continuousLines(c *reassignment.ContinuousStatus, wide bool) []string {
	switch {
	case c == nil:
		return nil
	case !c.Enabled:
		return []string{fmt.Sprintf("Continuous balancing is off (%s).", config.ContinuousBalanceKey)}
	}
	lines := []string{fmt.Sprintf("Continuous balancing is on, and has %s of its daily budget of %s left.",
		units.Size(c.BytesLeft), units.Size(c.BytesPerDay))}
	for i, d := range c.Decisions {
		if i == decisionsShown && !wide {
			break
		}
		line := fmt.Sprintf("  %s  %s: %s", time.UnixMilli(int64(d.At)).UTC().Format(time.RFC3339), d.Action, d.Reason)
		if d.Moves > 0 {
			line += fmt.Sprintf(" (%s, %s)", units.Plural(d.Moves, "reassignment"), units.Size(d.Bytes))
		}
		lines = append(lines, display.Clean(line))
	}
	return lines
}
