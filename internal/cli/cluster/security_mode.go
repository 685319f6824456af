package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
)

// securityModes lists the values of security.mode from the least to the most strict.
var securityModes = []string{config.SecurityOff, config.SecurityObserve, config.SecurityEnforce}

const authorizerKey = "authorizer.class.name"

// hasAuthorizer reports whether a broker with these settings enforces ACLs whatever security.mode is.
func hasAuthorizer(configs []kadm.Config) bool {
	return slices.ContainsFunc(configs, func(c kadm.Config) bool { return c.Key == authorizerKey && display.Deref(c.Value) != "" })
}

// withAuthorizer returns a broker's security.mode for display, and the mode in force if authorizer.class.name overrides
// it. The default is then shown as enforce. A value that somebody has set is kept, because it applies again once the
// authorizer is removed.
func withAuthorizer(mode kadm.Config, configs []kadm.Config) (kadm.Config, effectiveValue) {
	if !hasAuthorizer(configs) {
		return mode, effectiveValue{}
	}
	const file = kmsg.ConfigSourceStaticBrokerConfig
	if mode.Source == kmsg.ConfigSourceDefaultConfig {
		mode.Value, mode.Source = new(config.SecurityEnforce), file
	}
	return mode, effectiveValue{Key: mode.Key, Value: config.SecurityEnforce, Source: sourceName(file), SetAs: authorizerKey}
}

// allowWeakerSecurity asks for confirmation if the changes lower security.mode. Without a terminal it only prints a
// warning. If the brokers enforce ACLs in any mode, it says that instead.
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
		if a.allHaveAuthorizer(ctx, adm) {
			a.Talk("warning: security.mode=%s has no effect while the brokers' files set %s: ACLs stay enforced", to, authorizerKey)
			return nil
		}
		if rank < slices.Index(securityModes, currentSecurityMode(ctx, adm)) {
			return a.Allow(yes, fmt.Sprintf("With security.mode=%s ACLs are not enforced: every client of %s may read, write and "+
				"delete everything.", to, a.Target))
		}
	}
	return nil
}

// allHaveAuthorizer reports whether every running broker has responded, and has an authorizer.
func (a *app) allHaveAuthorizer(ctx context.Context, adm *kadm.Client) bool {
	ctx, cancel := context.WithTimeout(ctx, ops.DoorAnswerMax) // A frozen broker would never respond.
	defer cancel()
	brokers, err := ops.ListBrokers(ctx, a.Client)
	if err != nil || len(brokers) == 0 {
		return false
	}
	all, err := adm.DescribeBrokerConfigs(ctx, brokers.NodeIDs()...)
	return err == nil && len(all) == len(brokers) &&
		!slices.ContainsFunc(all, func(b kadm.ResourceConfig) bool { return !hasAuthorizer(b.Configs) })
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
