package health

import (
	"fmt"

	"holdfast/internal/cluster/verdict"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/drops"
	"holdfast/internal/serving/signs"
)

// droppersShown limits how many producers with dropped records are listed by name.
const droppersShown = 10

// producerWarnings returns the health messages about dropped records. All are warnings, because a client must not
// be able to make the cluster unhealthy.
func producerWarnings(r signs.Report, err error) (reasons []verdict.Reason) {
	warn := func(text string) {
		reasons = append(reasons, verdict.Reason{Severity: verdict.Warning, Text: "dropped records: " + text})
	}
	if err != nil {
		warn(display.Clean(err.Error()))
		return reasons
	}
	all := drops.WithEvidence(drops.Explain(r.Producers))
	for _, p := range drops.SelectWorst(all, droppersShown) {
		warn(p.Summary() + ". See `" + p.DescribeCommand() + "`")
	}
	if more := len(all) - droppersShown; more > 0 {
		warn(fmt.Sprintf("and %d more. See `holdfast producer list --dropped`", more))
	}
	for _, f := range r.Flaws {
		warn(display.Clean(f.String()))
	}
	return reasons
}
