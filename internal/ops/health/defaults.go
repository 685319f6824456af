package health

import (
	"context"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/protocol/kafka"
)

// clusterDefaults holds a cluster's topic defaults as reported by its running brokers.
type clusterDefaults struct {
	policy.Defaults
	paused bool
}

// FetchDefaults reads the topic defaults from the settings of every running broker. `stores` is true if the cluster
// stores its defaults in the metadata, which Apache Kafka does not.
func FetchDefaults(ctx context.Context, a *ops.Conn, adm *kadm.Client, stores bool) (seen clusterDefaults, err error) {
	brokers, err := ops.ListBrokers(ctx, a.Client)
	if err != nil {
		return seen, err
	}
	short, cancel := context.WithTimeout(ctx, ops.DoorAnswerMax)
	defer cancel()
	all, err := adm.DescribeBrokerConfigs(short, brokers.NodeIDs()...)
	for _, id := range brokers.NodeIDs() {
		resource, failed := all.On(strconv.Itoa(int(id)), nil)
		if failed = display.CmpOr(failed, resource.Err); failed != nil {
			err = display.CmpOr(err, failed)
			continue
		}
		seen.addBroker(kafka.BrokerID(id), resource.Configs, stores)
	}
	if len(seen.Hosts) == 0 {
		return seen, err
	}
	return seen, nil
}

// addBroker adds the defaults from one broker's DescribeConfigs response. `stores` is true if the cluster stores
// its defaults in the metadata.
func (s *clusterDefaults) addBroker(id kafka.BrokerID, configs []kadm.Config, stores bool) {
	file, own, cluster := map[string]string{}, map[string]string{}, map[string]string{}
	layers := map[kmsg.ConfigSource]map[string]string{kmsg.ConfigSourceStaticBrokerConfig: file,
		kmsg.ConfigSourceDynamicBrokerConfig: own, kmsg.ConfigSourceDynamicDefaultBrokerConfig: cluster}
	for _, c := range configs {
		for _, synonym := range c.Synonyms {
			if layer := layers[synonym.Source]; layer != nil && synonym.Value != nil {
				layer[synonym.Key] = *synonym.Value
			}
		}
	}
	h := policy.BrokerValues{ID: id, File: config.PolicyIn(file), Dynamic: config.PolicyIn(own)}
	s.Hosts, s.Cluster, s.paused = append(s.Hosts, h), config.PolicyIn(cluster), policy.Pauses(cluster)
	if !stores {
		return
	}
	s.Stored = policy.Values{}
	for _, key := range config.PolicyKeys() {
		s.Stored[key] = config.BuiltIn(key)
		if value, set := h.File[key]; set {
			s.Stored[key] = value
		}
		// The stored default is listed only if it differs from the file's value.
		if value, listed := file[config.StoredPrefix+key]; listed {
			s.Stored[key] = value
		}
	}
}
