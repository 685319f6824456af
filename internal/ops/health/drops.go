package health

import (
	"fmt"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/dropadvice"
	"holdfast/internal/serving/drop"
)

// producersShown limits how many producers with errors are listed by name.
const producersShown = 10

// producerWarnings returns the health messages about producer errors outside transactions, and about missing topics.
// All are warnings, because a client must not be able to make the cluster unhealthy.
func producerWarnings(r drop.Report, err error) (reasons []healthcheck.Reason) {
	warn := func(text string) {
		reasons = append(reasons, healthcheck.Reason{Severity: healthcheck.Warning, Text: text})
	}
	if err != nil {
		warn("producer errors: " + display.Clean(err.Error()))
		return reasons
	}
	all := dropadvice.OutsideTransactions(dropadvice.Explain(r.Producers))
	for _, p := range dropadvice.SelectWorst(all, producersShown) {
		prefix := "failed sends: "
		if p.HasDropped() {
			prefix = "dropped records: "
		}
		warn(prefix + p.Summary() + ". See `" + p.DescribeCommand() + "`")
	}
	if more := len(all) - producersShown; more > 0 {
		warn(fmt.Sprintf("producer errors: and %d more. See `holdfast producer list --errors`", more))
	}
	for _, f := range r.BlindSpots {
		warn("producer errors: " + display.Clean(f.String()))
	}
	missing, more := dropadvice.MissingTopics(r.MissingTopics)
	for _, m := range missing {
		text := "missing topic: " + m.What + ". Correct the name in the client, or run `" + m.CreateCommand + "`"
		for _, further := range m.FurtherAdvice() {
			text += ". " + further
		}
		warn(text)
	}
	if more > 0 {
		warn(fmt.Sprintf("missing topic: and %d more. `holdfast producer list -O json` lists all under missing_topics", more))
	}
	return reasons
}
