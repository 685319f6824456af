package topicpages

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/risk"
	"holdfast/internal/console"
	"holdfast/internal/ops/doctor"
	"holdfast/internal/protocol/kafka"
)

// findingsKeptFor is long, because the doctor asks every broker. A change of leaders or in-sync sets has it ask at once.
const findingsKeptFor = 10 * time.Second

// findings are what the doctor says of a topic. Report is nil while it is being made, and with a Problem.
type findings struct {
	Report     *risk.TopicReport
	Problem    *console.Problem
	IsLocal    bool // the Report leaves out that all brokers share a machine
	partitions int  // of the topic
}

// findingsOf does not keep the page waiting for a silent broker. It needs the right to describe the cluster.
func findingsOf(r *console.Request, t topic) *findings {
	inSync := 0
	for _, p := range t.partitions {
		inSync += len(p.ISR)
	}
	key := fmt.Sprint("findings/", t.name, "/", inSync, "/", t.state())
	report, err := console.CachedIfReady(r, key, findingsKeptFor, func(ctx context.Context) (risk.TopicReport, error) {
		return doctor.OfTopic(ctx, r.Surveyor, kadm.NewClient(r.Surveyor.Client), t.name)
	})
	switch {
	case errors.Is(err, console.ErrPending):
		return &findings{}
	case err != nil:
		return &findings{Problem: new(console.Explain(err))}
	}
	report, isLocal := report.ApartFromMachine()
	return &findings{Report: &report, IsLocal: isLocal, partitions: len(t.partitions)}
}

// Where names the partitions that something is about; empty: all.
func (f *findings) Where(list []kafka.PartitionIndex) string {
	if len(list) == 0 || len(list) == f.partitions {
		return ""
	}
	return risk.PartitionsText(list)
}

// failureLines are the first of some failures. Each follows "if".
type failureLines struct {
	Shown []string
	More  int
}

// failuresShown bounds a list: in a large cluster, each partition has a set of brokers of its own.
const failuresShown = 4

// Lines is for the failures of the Report.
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

func toneOf(l risk.Level) tone {
	switch {
	case l == risk.Safe:
		return good
	case l >= risk.Stopped:
		return bad
	}
	return warning
}
