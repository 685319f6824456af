package groups

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/lag"
	"holdfast/internal/platform/units"
)

// eventsShown is how many of a group's events `group describe` prints without -O wide.
const eventsShown = 5

// addExplanations puts the causes of the groups' lags into words, for the JSON output.
func addExplanations(list []lag.Group) {
	for i := range list {
		g := &list[i]
		for _, c := range explained(g, g.Causes()) {
			g.Explanations = append(g.Explanations, g.ExplainCause(c))
		}
	}
}

// explained returns the causes to put into words. The summary of a share group has all of them but a refusal.
func explained(g *lag.Group, causes []lag.Cause) []lag.Cause {
	return slices.DeleteFunc(causes, func(c lag.Cause) bool { return g.IsShare() && c.Reason != lag.ConsumerRefused })
}

// causesText formats why a group lags, with the evidence and the remedy of each cause.
func causesText(g lag.Group) string {
	var b strings.Builder
	causes, more := g.ShownCauses()
	for _, c := range explained(&g, causes) {
		x := g.ExplainCause(c)
		fmt.Fprintf(&b, "\nCause: %s\n  %s.\n", x.Name, x.Summary)
		for _, line := range x.Evidence {
			fmt.Fprintf(&b, "  - %s\n", line)
		}
		if len(x.Partitions) > 0 {
			fmt.Fprintf(&b, "  Partitions: %s\n", lag.PartitionsText(x.Partitions))
		}
		fmt.Fprintf(&b, "  %s\n", x.Remedy)
		for _, line := range x.Commands {
			fmt.Fprintf(&b, "    %s\n", line)
		}
	}
	if more > 0 && !g.IsShare() {
		fmt.Fprintf(&b, "\n-O json lists %s of these kinds.\n", units.Plural(more, "more cause"))
	}
	return b.String()
}

// eventsText formats the latest events of a group, oldest first.
func eventsText(h *clienthistory.Report, wide bool) string {
	if h == nil || len(h.Events) == 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString("\nRecent events (* started a rebalance):\n")
	events := h.Events
	if !wide {
		events = events[max(0, len(events)-eventsShown):]
	}
	for _, e := range events {
		mark := " "
		if e.StartsRebalance {
			mark = "*"
		}
		fmt.Fprintf(&b, "  %s %s %s", time.UnixMilli(int64(e.Time)).UTC().Format(time.RFC3339), mark, lag.EventText(e))
		if wide && e.Member != "" {
			fmt.Fprintf(&b, " (member %s)", display.Clean(e.Member))
		}
		b.WriteString("\n")
	}
	return b.String()
}

// deletedTopicsText returns the part of `group describe` that says how to bring back the group's deleted topics.
func deletedTopicsText(g lag.Group) string {
	if g.History == nil {
		return ""
	}
	var text strings.Builder
	for _, t := range g.History.DeletedTopics {
		fmt.Fprintf(&text, "\nTopic %s was deleted, and is kept until %s at most. To bring it back with the group's offsets:\n  %s\n",
			display.Clean(t.Topic), time.UnixMilli(int64(t.KeptUntil)).UTC().Format(time.RFC3339), display.Clean(t.Undelete))
	}
	return text.String()
}
