package mirrors

import (
	"slices"
	"strings"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failbacksteps"
	"holdfast/internal/platform/units"
)

// writeRedeliveries writes which jobs share groups get in the other cluster although they have finished or never
// wanted those jobs.
func writeRedeliveries(p *page, list ...mirrorsource.Redelivery) {
	for _, r := range list {
		if r.Finished > 0 {
			p.Line("warning: group %s gets up to %s again, because only its start offsets move: %s", r.Group,
				units.Plural(r.Finished, "finished job"), display.SomeNames(r.FinishedIn))
			p.Line("  To avoid that, first let the workers finish the oldest jobs.")
		}
		if r.Unfinished > 0 {
			p.Line("group %s has %s; delivery counts and pauses do not move", r.Group, units.Plural(r.Unfinished, "unfinished job"))
		}
		if r.History > 0 {
			p.Line("warning: group %s has no offset in %s, and reads up to %s there from the start", r.Group,
				display.SomeNames(r.HistoryIn), units.Plural(r.History, "old record"))
		}
	}
}

// writeRedeliveriesFromSource is writeRedeliveries for groups that come from the source. Kafka leaves a start offset
// below the jobs that were acknowledged last, so finishing every job is not enough there.
func writeRedeliveriesFromSource(p *page, list ...mirrorsource.Redelivery) {
	writeRedeliveries(p, list...)
	if slices.ContainsFunc(list, func(r mirrorsource.Redelivery) bool { return r.Finished > 0 }) {
		p.Line("Kafka's start offsets can stay below finished jobs, even at a lag of 0.")
	}
}

// writeFailbackWindow writes what will end the failback of promoted topics, and what has ended it.
func writeFailbackWindow(p *page, w cutover.FailbackWindow, wide bool) {
	for _, x := range w.EndsWhen {
		p.Line("Failback ends when %s: %s", x.Text, listText(x.Topics, wide))
	}
	for _, x := range w.Ended {
		p.Line("Failback is no longer possible, because %s: %s", x.Text, listText(x.Topics, wide))
	}
	if len(w.Unknown) > 0 {
		p.Line("It is not known whether these can still fail back, because a leader has not answered: %s", listText(w.Unknown, wide))
	}
}

func listText(names []string, wide bool) string {
	if wide {
		return strings.Join(names, ", ")
	}
	return display.SomeNames(names)
}

// differencesShown is the number of names that a difference lists without -O wide.
const differencesShown = 20

// writeDifferences writes what a failback does not carry to the source. Names that are whole phrases get a line
// each.
func writeDifferences(p *page, list []failbacksteps.Difference, wide bool) {
	if len(list) > 0 {
		p.Line("What will differ at the source:")
	}
	for _, d := range list {
		shown := d.Names
		if !wide {
			shown = shown[:min(len(shown), differencesShown)]
		}
		switch {
		case len(shown) == 0:
			p.Line("- %s: %s", d.About, d.Text)
		case strings.Contains(shown[0], " "):
			p.Line("- %s: %s:", d.About, d.Text)
			for _, name := range shown {
				p.Line("    %s", name)
			}
		default:
			p.Line("- %s: %s: %s", d.About, d.Text, strings.Join(shown, ", "))
		}
		if len(shown) < len(d.Names) {
			p.Line("    and %d more; -O wide lists them", len(d.Names)-len(shown))
		}
	}
}
