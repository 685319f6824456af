package topics

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
)

// warnUnknownRacks warns about each rack in leader.racks that no running broker has. The brokers accept such a name,
// because the rack's brokers may join later.
func (a *App) warnUnknownRacks(ctx context.Context, settings map[string]*string) {
	racks := config.LeaderRacks(map[string]string{config.LeaderRacksKey: display.Deref(settings[config.LeaderRacksKey])})
	if len(racks) == 0 {
		return
	}
	brokers, err := ops.ListBrokers(ctx, a.Client)
	if err != nil {
		return
	}
	for _, rack := range unknownRacks(racks, brokers) {
		a.Talk("warning: %s: no running broker has the rack %q, so check the name; `holdfast cluster info` shows the racks",
			config.LeaderRacksKey, rack)
	}
}

func unknownRacks(racks []string, brokers kadm.BrokerDetails) []string {
	return slices.DeleteFunc(slices.Clone(racks), func(rack string) bool {
		return slices.ContainsFunc(brokers, func(b kadm.BrokerDetail) bool { return display.Deref(b.Rack) == rack })
	})
}
