package topicpages

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/console"
	"holdfast/internal/ops/doctor"
	"holdfast/internal/protocol/kafka"
)

// findingsTTL is how long the doctor's findings for a topic are cached. It is long because the doctor queries every
// broker. A change in the topic's ISR sizes or leaderless partitions causes an immediate reload.
const findingsTTL = 10 * time.Second

// findings holds the doctor's report for a topic. Report is nil while it is still loading, and if Problem is set.
type findings struct {
	Report     *risk.TopicReport
	Problem    *console.Problem
	IsLocal    bool // IsLocal is true if all brokers run on one machine. Report then omits that risk.
	partitions int  // partitions is the topic's number of partitions.
}

// findingsOf returns the doctor's findings for a topic, without blocking the page on an unresponsive broker. The
// user needs DESCRIBE permission on the cluster.
func findingsOf(r *console.Request, t topic) *findings {
	inSync := 0
	for _, p := range t.partitions {
		inSync += len(p.ISR)
	}
	key := fmt.Sprint("findings/", t.name, "/", inSync, "/", t.state())
	report, err := console.CachedIfReady(r, key, findingsTTL, func(ctx context.Context) (risk.TopicReport, error) {
		return doctor.OfTopic(ctx, r.SlowConn, kadm.NewClient(r.SlowConn.Client), t.name)
	})
	switch {
	case errors.Is(err, console.ErrPending):
		return &findings{}
	case err != nil:
		return &findings{Problem: new(console.Explain(err))}
	}
	report, isLocal := report.WithoutLocalhost()
	return &findings{Report: &report, IsLocal: isLocal, partitions: len(t.partitions)}
}

// Where formats the partitions that a finding affects. It returns "" if the list is empty or covers all partitions.
func (f *findings) Where(list []kafka.PartitionIndex) string {
	if len(list) == 0 || len(list) == f.partitions {
		return ""
	}
	return risk.PartitionsText(list)
}

// failureLines holds the first few broker failure scenarios as text, each phrased to follow the word "if". More
// counts the omitted scenarios.
type failureLines struct {
	Shown []string
	More  int
}

// failuresShown limits the failure scenarios listed, because in a large cluster every partition can have a
// different set of brokers.
const failuresShown = 4

// Lines formats a list of failure scenarios from Report for display.
func (f *findings) Lines(list []risk.Failure) (lines failureLines) {
	for _, x := range list[:min(len(list), failuresShown)] {
		line := x.String()
		if where := f.Where(x.Partitions); where != "" {
			line += " (" + where + ")"
		}
		lines.Shown = append(lines.Shown, line)
	}
	lines.More = len(list) - len(lines.Shown)
	return lines
}

func toneOf(l finding.Severity) tone {
	switch {
	case l == finding.Safe:
		return good
	case l >= finding.Stopped:
		return bad
	}
	return warning
}
