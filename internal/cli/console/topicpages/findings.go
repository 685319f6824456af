package topicpages

import (
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast/internal/cli/console"
	"holdfast/internal/cli/doctor"
	"holdfast/internal/cluster/risk"
)

// findingsKeptFor is long, because the doctor asks every broker. A change of leaders or in-sync sets has it ask at once.
const findingsKeptFor = 10 * time.Second

// findings are what the doctor says of a topic. Report is nil while it is being made, and with a Problem.
type findings struct {
	Report  *risk.TopicReport
	Problem *console.Problem
}

// findingsOf does not keep the page waiting for a silent broker. It needs the right to describe the cluster.
func findingsOf(r *console.Request, t topic) *findings {
	inSync := 0
	for _, p := range t.partitions {
		inSync += len(p.ISR)
	}
	key := fmt.Sprint("findings/", t.name, "/", inSync, "/", t.state())
	report, err := console.CachedIfReady(r, key, findingsKeptFor, func(ctx context.Context) (risk.TopicReport, error) {
		return doctor.OfTopic(ctx, r.App, r.Admin, t.name)
	})
	switch {
	case errors.Is(err, console.ErrPending):
		return &findings{}
	case err != nil:
		return &findings{Problem: new(console.Explain(err))}
	}
	return &findings{Report: &report}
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
