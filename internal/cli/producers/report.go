package producers

import (
	"time"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/display"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/dropadvice"
)

// report is the cluster's report on its producers, with a suggested fix for each problem.
type report struct {
	Producers []dropadvice.Producer `json:"producers"`
	// Since is the latest start among the brokers, if all have reported theirs.
	Since time.Time `json:"since,omitzero"`
	// Complete is true if every broker has reported all its producer errors.
	Complete bool                 `json:"complete"`
	Gaps     []drop.ReportProblem `json:"flaws,omitempty"`
	Limits   []string             `json:"limits,omitempty"`
	// MissingTopics lists the clients that keep asking for a topic that does not exist. They need not be producers.
	MissingTopics []drop.MissingTopic `json:"missing_topics,omitempty"`
	// DeletedTopics names the deleted topics in use that `producer accept` has accepted.
	DeletedTopics []string `json:"deleted_topics,omitempty"`
}

func reportOf(r drop.Report) report {
	return report{Producers: dropadvice.Explain(r.Producers), Complete: len(r.BlindSpots) == 0, Gaps: r.BlindSpots,
		Limits: dropadvice.Limits(r), MissingTopics: r.MissingTopics, DeletedTopics: r.DeletedTopics, Since: r.Since}
}

// print prints the report. In every output format it also warns on stderr about each reason why the report is
// incomplete.
func (a *app) print(r report, text func(wide bool) error) error {
	rows := make([]any, len(r.Producers))
	for i := range rows {
		rows[i] = r.Producers[i]
	}
	err := a.Print(command.Listing{Value: r, Rows: rows, Text: text})
	for _, f := range r.Gaps {
		a.Talk("warning: %s", display.Clean(f.String()))
	}
	return err
}

// printListing prints the report of `producer list` or `describe`, with notes on its limits. It returns exit status
// ExitUnknown if the report is incomplete.
func (a *app) printListing(r report, text func(wide bool) error) error {
	if err := a.print(r, text); err != nil {
		return err
	}
	for _, limit := range r.Limits {
		a.Talk("note: %s", limit)
	}
	missing, _ := dropadvice.MissingTopics(r.MissingTopics)
	for _, m := range missing {
		a.Talk("warning: %s. See `holdfast cluster health`", m.What)
	}
	if !r.Complete {
		return command.Exit(command.ExitUnknown)
	}
	if len(dropadvice.WithEvidence(r.Producers)) == 0 {
		a.Talk("Brokers have no unaccepted producer errors. %s", dropadvice.Caveat)
	}
	return nil
}
