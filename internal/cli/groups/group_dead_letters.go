package groups

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/sharesettings"
	"holdfast/internal/platform/shell"
)

// warnOfDeadLetterTopic prints a warning for every reason why `topic` would refuse the group's dead letters. The
// required name prefix is not checked here, because the brokers reject a setting without it.
func (a *app) warnOfDeadLetterTopic(ctx context.Context, adm *kadm.Client, group, topic string) {
	topics, err := adm.ListTopics(ctx, topic)
	if errors.Is(topics[topic].Err, kerr.UnknownTopicOrPartition) {
		a.Talk("warning: there is no topic %s, so jobs that fail stay unfinished until you run `%s`", display.Clean(topic),
			shell.Holdfast("topic create", topic).With("--set", config.DeadLettersKey+"=true"))
		return
	}
	faults, unknown := faultsOfSettings(ctx, adm, topic)
	if len(sharesettings.Committed(sharesettings.Offsets(ctx, adm, group)[group].Offsets)[topic]) > 0 {
		faults = append(faults, "the group reads that topic, and its jobs from there would go round for ever: choose another one")
	}
	for _, p := range topics[topic].Partitions.Sorted() {
		if p.Leader < 0 {
			faults = append(faults, fmt.Sprintf("its partition %d has no leader: `holdfast cluster health` says why", p.Partition))
			break
		}
	}
	if why := ops.ReadOnlyMirrors(ctx, a.Conn)[topic]; why != "" {
		faults = append(faults, why)
	}
	for _, fault := range faults {
		a.Talk("warning: topic %s will refuse dead letters, so jobs that fail stay unfinished: %s", display.Clean(topic), fault)
	}
	if unknown = display.CmpOr(err, unknown); unknown != nil {
		a.Talk("warning: whether topic %s takes dead letters is not known (%v); it needs %s=true", display.Clean(topic), unknown,
			config.DeadLettersKey)
	}
}

func faultsOfSettings(ctx context.Context, adm *kadm.Client, topic string) (faults []string, unknown error) {
	all, err := plan.SettingsOf(ctx, adm, topic)
	if err = display.CmpOr(err, all[topic].Err); err != nil {
		return nil, err
	}
	deciding := map[string]string{}
	for _, key := range config.DeadLetterFaultKeys() {
		if value, isTold := all[topic].Values[key]; isTold {
			deciding[key] = value
		}
	}
	settings, err := config.ResolveTopic(nil, deciding)
	if err != nil {
		return nil, err
	}
	for _, f := range settings.DeadLetterFaults() {
		faults = append(faults, fmt.Sprintf("%s: run `%s`", f.Why, shell.Holdfast("topic alter", topic).With("--set", f.Setting)))
	}
	return faults, nil
}
