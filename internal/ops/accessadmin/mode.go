package accessadmin

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/config"
)

// LaxMode returns the cluster's security.mode if ACLs are not enforced. It returns "" if they are, or if the mode
// cannot be fetched.
func LaxMode(ctx context.Context, adm *kadm.Client) string {
	brokers, err := adm.ListBrokers(ctx)
	if err != nil || len(brokers) == 0 {
		return ""
	}
	all, err := adm.DescribeBrokerConfigs(ctx, brokers[0].NodeID)
	if err != nil || len(all) == 0 {
		return ""
	}
	values := map[string]string{}
	for _, c := range all[0].Configs {
		values[c.Key] = c.MaybeValue()
	}
	if values[config.SecurityModeKey] == config.SecurityEnforce || values["authorizer.class.name"] != "" {
		return ""
	}
	return values[config.SecurityModeKey]
}
