package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/config"
	"holdfast/internal/ops/display"
)

// securityModes are in the order from open to closed.
var securityModes = []string{config.SecurityOff, config.SecurityObserve, config.SecurityEnforce}

// allowOpening asks before changes lower security.mode; a script is warned.
func (a *app) allowOpening(ctx context.Context, adm *kadm.Client, changes []kadm.AlterConfig, yes bool) error {
	for _, c := range changes {
		if c.Name != config.SecurityModeKey {
			continue
		}
		to := config.SecurityOff
		if c.Op != kadm.DeleteConfig {
			to = strings.TrimSpace(display.Deref(c.Value))
		}
		rank := slices.Index(securityModes, to)
		if rank < 0 || to == config.SecurityEnforce { // the controller refuses what is no mode
			continue
		}
		if rank < slices.Index(securityModes, modeInForce(ctx, adm)) {
			return a.Allow(yes, fmt.Sprintf("With security.mode=%s access rules do not count: every client of %s may read, write "+
				"and delete everything.", to, a.Target))
		}
	}
	return nil
}

// modeInForce is security.mode as a broker tells it. One that does not tell may be enforcing.
func modeInForce(ctx context.Context, adm *kadm.Client) string {
	all, err := adm.DescribeBrokerConfigs(ctx)
	if err != nil || len(all) == 0 || all[0].Err != nil {
		return config.SecurityEnforce
	}
	for _, c := range all[0].Configs {
		if c.Key == config.SecurityModeKey {
			return strings.TrimSpace(display.Deref(c.Value))
		}
	}
	return config.SecurityOff
}
