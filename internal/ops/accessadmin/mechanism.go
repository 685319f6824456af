package accessadmin

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// DefaultMechanism returns the SCRAM mechanism for which a new user gets a password. That is SHA-512, unless the brokers
// are known to offer only SHA-256. A second credential would keep an old password valid after a tool has replaced one.
func DefaultMechanism(ctx context.Context, conn *ops.Conn) kadm.ScramMechanism {
	offered := offeredMechanisms(ctx, conn)
	if slices.Contains(offered, kafka.ScramSHA256) && !slices.Contains(offered, kafka.ScramSHA512) {
		return kadm.ScramSha256
	}
	return kadm.ScramSha512
}

// offeredMechanisms returns the SASL mechanisms of one broker, or nil if it does not tell them.
func offeredMechanisms(ctx context.Context, conn *ops.Conn) []string {
	ctx, cancel := clock.Within(ctx, conn.Clock, ops.RequestTimeout/2)
	defer cancel()
	broker, err := report.IntroductionRoute.Read(ctx, conn)
	if err == nil && broker.SCRAM != nil {
		return broker.SCRAM
	}
	// Apache Kafka and release 0.8.0 only describe their settings.
	id := int32(broker.Broker)
	if err != nil {
		brokers, err := ops.ListBrokers(ctx, conn.Client)
		if err != nil || len(brokers) == 0 {
			return nil
		}
		id = brokers[0].NodeID
	}
	described, _ := kadm.NewClient(conn.Client).DescribeBrokerConfigs(ctx, id) // The user may lack that permission.
	for _, resource := range described {
		for _, c := range resource.Configs {
			if c.Key == "sasl.enabled.mechanisms" {
				return strings.Fields(strings.ToUpper(strings.ReplaceAll(c.MaybeValue(), ",", " ")))
			}
		}
	}
	return nil
}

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
