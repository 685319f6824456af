package topics

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/platform/shell"
)

// noteContinuousBalancing tells the operator that continuous balancing may undo a manual choice of replicas or
// leaders, unless nothing changes or the topic is known to be excluded.
func noteContinuousBalancing(ctx context.Context, a *App, adm *kadm.Client, topic string, planned []topicResult) {
	changes := func(r topicResult) bool { return r.Result != "nothing-to-do" }
	if !slices.ContainsFunc(planned, changes) || !ops.BalancesContinuously(ctx, a.Conn) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, ops.DoorAnswerMax)
	defer cancel()
	described, _ := adm.DescribeTopicConfigs(ctx, topic) // The user may lack the permission to read the settings.
	excludes := func(c kadm.Config) bool {
		return c.Key == config.BalanceExcludeKey && strings.EqualFold(c.MaybeValue(), "true")
	}
	if len(described) == 0 || !slices.ContainsFunc(described[0].Configs, excludes) {
		a.Talk("note: continuous balancing is on, and may undo this change later. To prevent that, run `%s`",
			shell.Holdfast("topic alter", topic).With("--set", config.BalanceExcludeKey+"=true"))
	}
}
