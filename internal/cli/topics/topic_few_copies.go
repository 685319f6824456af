package topics

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/ops"
	"holdfast/internal/ops/plan"
)

// copiesWarner tells of topics that get too few copies.
type copiesWarner struct {
	a       *App
	ownSaid bool
}

// created warns of a new topic. factor and settings are what was asked for.
func (w *copiesWarner) created(ctx context.Context, r kadm.CreateTopicResponse, factor int16, settings map[string]*string) {
	switch few := plan.CopiesOf(r, factor, settings); {
	case few.Warning != "":
		w.a.Talk("warning: %s: %s", r.Topic, few.Warning)
	case few.Single && !w.ownSaid:
		w.ownSaid = true
		if brokers, err := ops.ListBrokers(ctx, w.a.Client); err == nil {
			w.a.warnOneCopy(len(brokers))
		}
	}
}

// warnOfGrown passes on the broker's warning about a topic that gets more partitions.
func warnOfGrown(a *App, r kadm.CreatePartitionsResponse) {
	if r.Err == nil && r.ErrMessage != "" {
		a.Talk("warning: %s: %s", r.Topic, r.ErrMessage)
	}
}
