package mirrors

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

// readersFirst is advice on the order in which to migrate a chain of applications: consumers before the topics that
// they read.
const readersFirst = "A promoted topic gets no new records at the source, so its consumers must migrate first: promote the topics that " +
	"they write to, or use `holdfast mirror move-group` for those that write nothing"

func namesText(names []string) string { return display.Dash(display.SomeNames(names)) }

func writeRemaining(p *page, b cutover.PartialImpact, wide bool) {
	if b.Mirrors.Count > 0 {
		p.Line("Still mirrors, which take no writes here: %s", b.Mirrors)
	}
	var rows [][]any
	for _, w := range b.Writers {
		rows = append(rows, []any{w.Topic, writersText(w)})
	}
	p.Grid([]any{"TOPIC", "WRITTEN AT THE SOURCE BY"}, rows)
	for _, x := range b.SplitProducers {
		p.Line("warning: transactional id %s has written to %s, and also to %s. Add those to --topics, or its writes fail here.",
			x.ID, namesText(x.Promoted), namesText(x.Mirrors))
	}
	rows = nil
	var starved []string
	for _, x := range b.Groups {
		rows = append(rows, []any{x.Group, namesText(x.Promoted), namesText(x.Others), groupPlanText(x)})
		if len(x.Promoted) > 0 && !x.AlreadyMigrated {
			starved = append(starved, x.Group)
		}
	}
	p.Grid([]any{"GROUP", "READS PROMOTED", "READS OTHERS", "PLAN"}, rows)
	if wide {
		for _, x := range b.Groups {
			p.Line("group %s reads %s", x.Group, strings.Join(slices.Concat(x.Promoted, x.Others), ", "))
		}
	}
	if len(starved) > 0 && b.Mirrors.Count > 0 {
		p.Line("These groups get nothing new at the source, and have to run here: %s", namesText(starved))
		p.Line("  If one writes to a topic that is still a mirror, promote that topic first, or add it to --topics.")
	}
}

func writersText(w cutover.TopicProducers) string {
	var parts []string
	if len(w.Transactional) > 0 {
		parts = append(parts, "transactional id "+namesText(w.Transactional))
	}
	if w.Unnamed > 0 {
		parts = append(parts, units.Plural(w.Unnamed, "producer")+" without a name")
	}
	if len(parts) == 0 || w.Error != nil {
		parts = append(parts, "unknown")
	}
	return strings.Join(parts, "; ")
}

func groupPlanText(x cutover.AffectedGroup) string {
	switch {
	case x.Stays != nil && len(x.Promoted) > 0:
		return fmt.Sprintf("moves only in the promoted topics: %s", x.Stays.Text)
	case x.Stays != nil:
		return "stays: " + x.Stays.Text
	case x.AlreadyMigrated:
		return "has moved before"
	}
	return "moves"
}

// writeUnmovedGroups warns about groups whose offsets were not copied for every topic. It is the last warning
// before an operator might start an application without its offsets.
func writeUnmovedGroups(p *page, link string, b cutover.PartialImpact) {
	staying := b.Staying()
	for _, x := range staying {
		p.Line("warning: group %s has not moved in %s: %s", x.Group, namesText(x.Others), x.Stays.Text)
	}
	if len(staying) > 0 {
		p.Line("  Before such a group starts here, stop it at the source and run `%s`.",
			shell.Holdfast("mirror move-group", "GROUP").With("--link", link))
	}
}
