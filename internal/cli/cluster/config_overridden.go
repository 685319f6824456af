package cluster

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/topics"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

// warnOfIgnored warns about changed settings that have no effect in Holdfast and are accepted only because Kafka's
// tools set them.
func warnOfIgnored(a *app, changes []kadm.AlterConfig) {
	for _, c := range changes {
		if k, known := config.BrokerKey(c.Name); known && k.Ignored != "" && c.Op != kadm.DeleteConfig {
			a.Talk("warning: on brokers of Holdfast, %s %s%s", k.Name, config.WithoutEffect, k.Ignored)
		}
	}
}

// warnOfOutranked warns about brokers on which a cluster-wide config change has no effect, because a per-broker
// value overrides it. `kafka-reassign-partitions.sh --throttle` leaves such values behind. It also calls
// warnOfDefaultsBelowFloor with the settings that it has read.
func warnOfOutranked(ctx context.Context, a *app, adm *kadm.Client, changes []kadm.AlterConfig) {
	ctx, cancel := context.WithTimeout(ctx, 2*ops.DoorAnswerMax) // A frozen broker would never respond.
	defer cancel()
	brokers, err := ops.ListBrokers(ctx, a.Client)
	if err != nil {
		a.Talk("warning: it is not known whether a broker has a value of its own, which would win: %v", err)
		return
	}
	// The error is ignored: brokers that did not respond are named in a warning below.
	all, _ := adm.DescribeBrokerConfigs(ctx, brokers.NodeIDs()...)
	warnOfDefaultsBelowFloor(a, all, changes)
	var silent []int32
	owners := map[string][]int32{}
	for _, b := range brokers.NodeIDs() {
		resource, err := all.On(fmt.Sprint(b), nil)
		if display.CmpOr(err, resource.Err) != nil {
			silent = append(silent, b)
		}
		for _, c := range resource.Configs {
			if c.Source == kmsg.ConfigSourceDynamicBrokerConfig {
				owners[c.Key] = append(owners[c.Key], b)
			}
		}
	}
	for _, c := range changes {
		if own := owners[c.Name]; len(own) > 0 {
			a.Talk("warning: this has no effect on %s %s: a broker's own value of %s wins. `%s` removes it", units.Noun(len(own), "broker"),
				topics.IDs(own), c.Name,
				shell.Holdfast("cluster config set").With("--delete", c.Name, "--broker", display.Joined(own, ",")))
		}
	}
	if len(silent) > 0 {
		a.Talk("warning: %s %s did not answer, and may have a per-broker value, which would win",
			units.Noun(len(silent), "broker"), topics.IDs(silent))
	}
}

// warnOfDefaultsBelowFloor warns if the changes leave a broker's defaults for topics below the floor. The changes are
// applied to the brokers' settings first, because those do not have them in a dry run.
func warnOfDefaultsBelowFloor(a *app, brokers kadm.ResourceConfigs, changes []kadm.AlterConfig) {
	if !slices.ContainsFunc(changes, func(c kadm.AlterConfig) bool { return config.MayLeaveDefaultsBelowFloor(c.Name) }) {
		return
	}
	for _, b := range brokers {
		values := map[string]string{}
		for _, c := range b.Configs {
			if c.Key != config.MinISRKey || c.Source != kmsg.ConfigSourceDefaultConfig { // Its default follows the replication factor.
				values[c.Key] = c.MaybeValue()
			}
		}
		for _, c := range changes {
			if delete(values, c.Name); c.Op != kadm.DeleteConfig {
				values[c.Name] = *c.Value
			}
		}
		factor, _ := strconv.Atoi(values["default.replication.factor"]) // A value that is not known counts as 0.
		minISR, _ := strconv.Atoi(values[config.MinISRKey])
		defaults := config.Topic{MinISR: minISR, MinISRBounded: true}.Protection(factor)
		defaults.Fsync = values[config.DurabilityKey] != config.DurabilityPageCache.String()
		defaults.Acks = config.AcksLevelOf(values[config.AcksPolicyKey])
		if warning := config.FloorOf(values).DefaultsWarning(defaults); factor > 0 && warning != "" {
			a.Talk("warning: %s", warning)
			return
		}
	}
}
