package health

import (
	"fmt"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/dropadvice"
	"holdfast/internal/serving/drop"
)

// droppersShown limits how many producers with dropped records are listed by name.
const droppersShown = 10

// producerWarnings returns the health messages about dropped records. All are warnings, because a client must not
// be able to make the cluster unhealthy.
func producerWarnings(r drop.Report, err error) (reasons []healthcheck.Reason) {
	warn := func(text string) {
		reasons = append(reasons, healthcheck.Reason{Severity: healthcheck.Warning, Text: "dropped records: " + text})
	}
	if err != nil {
		warn(display.Clean(err.Error()))
		return reasons
	}
	all := dropadvice.WithEvidence(dropadvice.Explain(r.Producers))
	for _, p := range dropadvice.SelectWorst(all, droppersShown) {
		warn(p.Summary() + ". See `" + p.DescribeCommand() + "`")
	}
	if more := len(all) - droppersShown; more > 0 {
		warn(fmt.Sprintf("and %d more. See `holdfast producer list --dropped`", more))
	}
	for _, f := range r.BlindSpots {
		warn(display.Clean(f.String()))
	}
	return reasons
}
