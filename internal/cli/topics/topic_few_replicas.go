package topics

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/ops"
	"holdfast/internal/ops/plan"
)

// replicationWarner warns about new topics that get too few replicas.
type replicationWarner struct {
	a            *App
	warnedSingle bool
}

// created warns if a newly created topic has too few replicas. `factor` and `settings` are the requested
// replication factor and configs.
func (w *replicationWarner) created(ctx context.Context, r kadm.CreateTopicResponse, factor int16, settings map[string]*string) {
	switch few := plan.LowReplicationOf(r, factor, settings); {
	case few.Warning != "":
		w.a.Talk("warning: %s: %s", r.Topic, few.Warning)
	case few.Single && !w.warnedSingle:
		w.warnedSingle = true
		if brokers, err := ops.ListBrokers(ctx, w.a.Client); err == nil {
			w.a.warnOneCopy(len(brokers))
		}
	}
}

// warnOfGrown prints the warning that a broker may attach to a successful CreatePartitions response.
func warnOfGrown(a *App, r kadm.CreatePartitionsResponse) {
	if r.Err == nil && r.ErrMessage != "" {
		a.Talk("warning: %s: %s", r.Topic, r.ErrMessage)
	}
}
