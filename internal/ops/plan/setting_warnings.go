package plan

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
)

// SettingWarnings holds the warnings about the values that a topic's settings get.
type SettingWarnings struct {
	Costs   []Cost
	Missing []string     // Missing holds the names added to retention.groups for which no group exists.
	Ignored []config.Key // Ignored holds the settings that have no effect in Holdfast.
	// UnknownRacks holds the racks in leader.racks that no running broker has. The brokers accept such a name, because the
	// rack's brokers may join later.
	UnknownRacks []string
	// Schemas holds the warnings about the validation of schema ids. Each begins with the name of its topic.
	Schemas []string
}

// settingWarnings checks new values. It leaves Missing to the caller.
func settingWarnings(ctx context.Context, conn *ops.Conn, values map[string]*string) SettingWarnings {
	w := SettingWarnings{Costs: costsOf(values)}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if key, _ := config.TopicKey(name); key.Ignored != "" {
			w.Ignored = append(w.Ignored, key)
		}
	}
	racks := config.LeaderRacks(map[string]string{config.LeaderRacksKey: display.Deref(values[config.LeaderRacksKey])})
	if len(racks) > 0 {
		if brokers, err := ops.ListBrokers(ctx, conn.Client); err == nil {
			w.UnknownRacks = unknownRacks(racks, brokers)
		}
	}
	return w
}

func unknownRacks(racks []string, brokers kadm.BrokerDetails) []string {
	return slices.DeleteFunc(slices.Clone(racks), func(rack string) bool {
		return slices.ContainsFunc(brokers, func(b kadm.BrokerDetail) bool { return display.Deref(b.Rack) == rack })
	})
}

// Cost is a topic setting that allows acknowledged records to be lost.
type Cost struct {
	Key, Value string
	Why        string // Why is the explanation that config.Cost returns.
}

// costsOf returns the settings that allow acknowledged records to be lost, sorted by key.
func costsOf(settings map[string]*string) (list []Cost) {
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		if settings[key] == nil {
			continue
		}
		if why := config.Cost(key, *settings[key]); why != "" {
			list = append(list, Cost{Key: key, Value: *settings[key], Why: why})
		}
	}
	return list
}

func costKinds(costs []Cost) (kinds []Kind) {
	for _, c := range costs {
		kinds = append(kinds, Kind{UnsafeSetting, c.Key})
	}
	return kinds
}
