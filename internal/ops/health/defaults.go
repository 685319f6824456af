package health

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/cluster/verdict"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/protocol/kafka"
)

// defaultsSeen are the defaults of a cluster as far as its running brokers tell them. Older versions tell
// them, too.
type defaultsSeen struct {
	policy.Defaults
	paused bool
	Unseen []int32 // registered, and no answer
}

// AskDefaults asks every running broker for its settings. level is the feature level in force.
func AskDefaults(ctx context.Context, a *ops.Conn, adm *kadm.Client, level int) (seen defaultsSeen, err error) {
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
		seen.take(kafka.BrokerID(id), resource.Configs, level >= int(meta.LevelDeletion))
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

// take adds what one broker has described.
func (s *defaultsSeen) take(id kafka.BrokerID, configs []kadm.Config, stores bool) {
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
	h := policy.Host{ID: id, File: config.PolicyIn(file), Dynamic: config.PolicyIn(own)}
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
		if value, listed := file[config.StoredPrefix+key]; listed { // only where it is another
			s.Stored[key] = value
		}
	}
}

// stalls names the brokers of an older version that hold writes up by their durability. They cannot say so themselves.
func stalls(ctx context.Context, a *ops.Conn, adm *kadm.Client, brokers []verdict.Broker) (reasons []verdict.Reason) {
	var older []kafka.BrokerID
	for _, b := range brokers {
		if b.Older && !b.OnlyController {
			older = append(older, b.ID)
		}
	}
	if len(older) == 0 {
		return nil
	}
	seen, err := AskDefaults(ctx, a, adm, int(meta.LevelCompaction)) // an older broker knows no later level
	if err != nil {
		// As all that is not known of an older version, it is a warning.
		return []verdict.Reason{{Severity: verdict.Warning, Text: fmt.Sprint("whether the brokers agree on durability is unknown: ", err)}}
	}
	for _, line := range seen.Stalls(func(id kafka.BrokerID) bool { return slices.Contains(older, id) }) {
		reasons = append(reasons, verdict.Reason{Severity: verdict.Problem, Text: line})
	}
	return reasons
}
