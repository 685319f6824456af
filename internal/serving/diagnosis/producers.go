package diagnosis

import (
	"fmt"
	"strings"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/platform/shell"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/dropadvice"
)

// producersShown limits how many producers with errors are listed by name.
const producersShown = 10

// producerWarnings returns the health messages about producer errors outside transactions, and about missing topics.
// All are warnings, because a client must not be able to make the cluster unhealthy.
func producerWarnings(r drop.Report, err error) (reasons []finding.Finding) {
	warn := func(kind *finding.Kind, text string) { reasons = append(reasons, kind.New(text)) }
	if err != nil {
		warn(finding.ProducersUnlisted, "producer errors: "+shell.Visible(err.Error()))
		return reasons
	}
	all := dropadvice.OutsideTransactions(dropadvice.Explain(r.Producers))
	for _, p := range dropadvice.SelectWorst(all, producersShown) {
		kind, prefix := finding.FailedSends, "failed sends: "
		if p.HasDropped() {
			kind, prefix = finding.DroppedRecords, "dropped records: "
		}
		warn(kind, prefix+p.Summary()+". See `"+p.DescribeCommand()+"`")
	}
	if more := len(all) - producersShown; more > 0 {
		warn(finding.ProducersUnlisted, fmt.Sprintf("producer errors: and %d more. See `holdfast producer list --errors`", more))
	}
	for _, f := range r.BlindSpots {
		warn(finding.ProducersUnlisted, "producer errors: "+shell.Visible(strings.ReplaceAll(f.String(), "\n", "; ")))
	}
	missing, more := dropadvice.MissingTopics(r.MissingTopics)
	for _, m := range missing {
		text := "missing topic: " + m.What + ". Correct the name in the client, or run `" + m.CreateCommand + "`"
		if m.Reset != "" {
			text = "missing topic: " + m.What + ". " + m.Reset
		}
		for _, further := range m.FurtherAdvice() {
			text += ". " + further
		}
		warn(finding.MissingTopic, text)
	}
	if more > 0 {
		warn(finding.MissingTopic,
			fmt.Sprintf("missing topic: and %d more. `holdfast producer list -O json` lists all under missing_topics", more))
	}
	return reasons
}
