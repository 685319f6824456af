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

// securityModes lists the values of security.mode from the least to the most strict.
var securityModes = []string{config.SecurityOff, config.SecurityObserve, config.SecurityEnforce}

// allowWeakerSecurity asks for confirmation if the changes lower security.mode. Without a terminal it only prints a
// warning.
func (a *app) allowWeakerSecurity(ctx context.Context, adm *kadm.Client, changes []kadm.AlterConfig, yes bool) error {
	for _, c := range changes {
		if c.Name != config.SecurityModeKey {
			continue
		}
		to := config.SecurityOff
		if c.Op != kadm.DeleteConfig {
			to = strings.TrimSpace(display.Deref(c.Value))
		}
		rank := slices.Index(securityModes, to)
		// The controller rejects an unknown mode, and enforce is never a lowering.
		if rank < 0 || to == config.SecurityEnforce {
			continue
		}
		if rank < slices.Index(securityModes, currentSecurityMode(ctx, adm)) {
			return a.Allow(yes, fmt.Sprintf("With security.mode=%s ACLs are not enforced: every client of %s may read, write and "+
				"delete everything.", to, a.Target))
		}
	}
	return nil
}

// currentSecurityMode fetches security.mode from a broker. If the request fails it returns "enforce", because the
// broker may have denied the request for that very reason.
func currentSecurityMode(ctx context.Context, adm *kadm.Client) string {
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
