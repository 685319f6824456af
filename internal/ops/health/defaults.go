package health

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/protocol/kafka"
)

// clusterDefaults holds a cluster's topic defaults as reported by its running brokers. Older broker versions report
// them too.
type clusterDefaults struct {
	policy.Defaults
	paused bool
	Unseen []int32 // Unseen lists the registered brokers that did not respond.
}

// FetchDefaults reads the topic defaults from the settings of every running broker. `level` is the cluster's
// current feature level.
func FetchDefaults(ctx context.Context, a *ops.Conn, adm *kadm.Client, level int) (seen clusterDefaults, err error) {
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
			err, seen.Unseen = display.CmpOr(err, failed), append(seen.Unseen, id)
			continue
		}
		seen.addBroker(kafka.BrokerID(id), resource.Configs, level >= int(meta.LevelDeletion))
	}
	if len(seen.Hosts) == 0 {
		return seen, err
	}
	for _, b := range a.Registered(ctx) {
		if !slices.Contains(brokers.NodeIDs(), b.NodeID) {
			seen.Unseen = append(seen.Unseen, b.NodeID)
		}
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

// durabilityStalls returns a problem for each older-version broker whose durability setting blocks writes. Those
// brokers cannot report this themselves.
func durabilityStalls(ctx context.Context, a *ops.Conn, adm *kadm.Client, brokers []healthcheck.Broker) (reasons []finding.Finding) {
	var older []kafka.BrokerID
	for _, b := range brokers {
		if b.Older && !b.OnlyController {
			older = append(older, b.ID)
		}
	}
	if len(older) == 0 {
		return nil
	}
	seen, err := FetchDefaults(ctx, a, adm, int(meta.LevelCompaction)) // An older broker supports no higher feature level.
	if err != nil {
		// Missing information about an older version is always only a warning.
		return []finding.Finding{finding.OlderBrokerUnchecked.New(fmt.Sprint("whether the brokers agree on durability is unknown: ", err))}
	}
	for _, line := range seen.DurabilityWarnings(func(id kafka.BrokerID) bool { return slices.Contains(older, id) }) {
		reasons = append(reasons, finding.OlderDurability.New(line))
	}
	return reasons
}
