package cluster

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/cluster/verdict"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// defaultsSeen are the defaults of a cluster as far as its running brokers tell them. Older versions tell
// them, too.
type defaultsSeen struct {
	policy.Defaults
	paused bool
	unseen []int32 // registered, and no answer
}

// askDefaults asks every running broker for its settings. level is the feature level in force.
func (a *app) askDefaults(ctx context.Context, adm *kadm.Client, level int) (seen defaultsSeen, err error) {
	brokers, err := connect.ListBrokers(ctx, a.Client)
	if err != nil {
		return seen, err
	}
	short, cancel := context.WithTimeout(ctx, connect.DoorAnswerMax)
	defer cancel()
	all, err := adm.DescribeBrokerConfigs(short, brokers.NodeIDs()...)
	for _, id := range brokers.NodeIDs() {
		resource, failed := all.On(strconv.Itoa(int(id)), nil)
		if failed = command.CmpOr(failed, resource.Err); failed != nil {
			err, seen.unseen = command.CmpOr(err, failed), append(seen.unseen, id)
			continue
		}
		seen.take(kafka.BrokerID(id), resource.Configs, level >= int(meta.LevelDeletion))
	}
	if len(seen.Hosts) == 0 {
		return seen, err
	}
	for _, b := range a.Registered(ctx) {
		if !slices.Contains(brokers.NodeIDs(), b.NodeID) {
			seen.unseen = append(seen.unseen, b.NodeID)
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

// fileDifferences names the defaults on which brokers differ while each goes by its own. Afterwards the
// brokers say it themselves.
func (a *app) fileDifferences(ctx context.Context, adm *kadm.Client, l featureLevels) []string {
	if l.inForce == 0 || l.inForce >= int(meta.LevelDeletion) {
		return nil
	}
	seen, err := a.askDefaults(ctx, adm, l.inForce)
	if err != nil {
		return []string{fmt.Sprintf("whether the brokers' files agree on retention is unknown: %v", err)}
	}
	return seen.Differences()
}

// stalls names the brokers of an older version that hold writes up by their durability. They cannot say so themselves.
func (a *app) stalls(ctx context.Context, adm *kadm.Client, brokers []verdict.Broker) (reasons []verdict.Reason) {
	var older []kafka.BrokerID
	for _, b := range brokers {
		if b.Older && !b.OnlyController {
			older = append(older, b.ID)
		}
	}
	if len(older) == 0 {
		return nil
	}
	seen, err := a.askDefaults(ctx, adm, int(meta.LevelCompaction)) // an older broker knows no later level
	if err != nil {
		// As all that is not known of an older version, it is a warning.
		return []verdict.Reason{{Severity: verdict.Warning, Text: fmt.Sprint("whether the brokers agree on durability is unknown: ", err)}}
	}
	for _, line := range seen.Stalls(func(id kafka.BrokerID) bool { return slices.Contains(older, id) }) {
		reasons = append(reasons, verdict.Reason{Severity: verdict.Problem, Text: line})
	}
	return reasons
}

// firstDefaults says what finalising makes of the brokers' files; empty where it stores no first defaults.
func (a *app) firstDefaults(ctx context.Context, adm *kadm.Client, l featureLevels) string {
	if l.inForce >= int(meta.LevelDeletion) || l.newest < int(meta.LevelDeletion) {
		return ""
	}
	const intro = "From then on, all brokers go by the same defaults, the safest that any of them uses"
	seen, err := a.askDefaults(ctx, adm, l.inForce)
	if err != nil || len(seen.Hosts) == 0 {
		return fmt.Sprintf("%s. They cannot be shown: %v", intro, err)
	}
	minISR := seen.Hosts[0].File[config.MinISRKey]
	agreed := !slices.ContainsFunc(seen.Hosts, func(h policy.Host) bool { return h.File[config.MinISRKey] != minISR })
	first := seen.Settled(minISR)
	inForce := first.InForce()
	lines := []string{intro + ":"}
	for _, key := range config.PolicyKeys() {
		line := fmt.Sprintf("  - %s: %s", key, policy.Text(key, first.Stored[key]))
		if key == config.MinISRKey && !agreed {
			line = fmt.Sprintf("  - %s: the controller's, because the files differ", key)
		}
		if _, dynamic := first.Cluster[key]; dynamic {
			line += fmt.Sprintf(" (outranked by a dynamic default: %s)", command.Clean(policy.Text(key, inForce[key])))
		}
		lines = append(lines, line)
	}
	if len(seen.unseen) > 0 {
		lines = append(lines, command.AreText(seen.unseen)+" not answering, and may keep more: nothing is deleted until every broker has run.")
	}
	return strings.Join(lines, "\n")
}
