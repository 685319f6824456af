package groups

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/lag"
	"holdfast/internal/platform/units"
)

// assignmentText formats an assignment, for example "orders:0,1 refunds:2".
func assignmentText(a lag.Assignment) string {
	var words []string
	for _, topic := range slices.Sorted(maps.Keys(a)) {
		words = append(words, display.Clean(topic)+":"+display.Joined(a[topic], ","))
	}
	return display.Dash(strings.Join(words, " "))
}

// stateOf returns the state of a group under the name that `group describe` prints. It prints a warning if the
// lookup fails.
func (a *app) stateOf(ctx context.Context, g kadm.DescribedGroup) string {
	state, gaps := a.source(ops.RequestTimeout).StateOf(ctx, g)
	a.warnOfFailedLookups(gaps)
	return state
}

// pendingRevocationsText formats one line for each member that has not yet revoked partitions that other members
// wait for. Only the first few members are named.
func pendingRevocationsText(g lag.Group) string {
	var lines []string
	for _, m := range g.Members {
		if m.Reconciling == nil || len(m.Releasing) == 0 {
			continue
		}
		line := fmt.Sprintf("Rebalance held up by: %s (%s at %s), which has yet to give up %s", display.Clean(m.Member),
			display.Clean(display.Dash(m.Client)), display.Clean(display.Dash(m.Host)), assignmentText(m.Releasing))
		if m.ReleasingMs >= 0 {
			line += ", for " + units.Millis(m.ReleasingMs)
		}
		lines = append(lines, line+"\n")
	}
	if more := len(lines) - display.SomeShown; more > 0 {
		lines = append(lines[:display.SomeShown], fmt.Sprintf("Rebalance held up by: %d more\n", more))
	}
	return strings.Join(lines, "")
}

// printAssignments prints a table with the current and the target assignment of each member of a KIP-848 consumer
// group.
func (a *app) printAssignments(g lag.Group, wide bool) error {
	header := []any{"MEMBER", "CLIENT", "HOST", "CURRENT", "TARGET"}
	if wide || slices.ContainsFunc(g.Members, func(m lag.Member) bool { return m.Protocol == lag.Classic }) {
		header = append(header, "INSTANCE", "EPOCH", "PROTOCOL")
	}
	var grid [][]any
	for _, m := range g.Members {
		row := []any{m.Member, display.Dash(m.Client), display.Dash(m.Host), assignmentText(m.Current), assignmentText(m.Target),
			display.Dash(m.Instance), m.Epoch, m.Protocol}
		grid = append(grid, row[:len(header)])
	}
	return a.Grid(header, grid)
}
