package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/health"
)

// fileDifferences lists the defaults that differ between the brokers' config files. It does so only below feature
// level meta.LevelDeletion, where each broker uses its own defaults. From that level on, the brokers report
// differences themselves.
func (a *app) fileDifferences(ctx context.Context, adm *kadm.Client, l featureLevels) []string {
	if l.finalized == 0 || l.finalized >= int(meta.LevelDeletion) {
		return nil
	}
	seen, err := health.FetchDefaults(ctx, a.Conn, adm, l.finalized)
	if err != nil {
		return []string{fmt.Sprintf("whether the brokers' files agree on retention is unknown: %v", err)}
	}
	return seen.Differences()
}

// firstDefaults describes the cluster-wide defaults that finalising the upgrade derives from the brokers' config
// files. It returns "" if this upgrade does not reach meta.LevelDeletion, or the cluster is already at that level.
func (a *app) firstDefaults(ctx context.Context, adm *kadm.Client, l featureLevels) string {
	if l.finalized >= int(meta.LevelDeletion) || l.newest < int(meta.LevelDeletion) {
		return ""
	}
	const intro = "From then on, all brokers go by the same defaults, the safest that any of them uses"
	seen, err := health.FetchDefaults(ctx, a.Conn, adm, l.finalized)
	if err != nil || len(seen.Hosts) == 0 {
		return fmt.Sprintf("%s. They cannot be shown: %v", intro, err)
	}
	minISR := seen.Hosts[0].File[config.MinISRKey]
	agreed := !slices.ContainsFunc(seen.Hosts, func(h policy.BrokerValues) bool { return h.File[config.MinISRKey] != minISR })
	first := seen.Settled(minISR)
	inForce := first.InForce()
	lines := []string{intro + ":"}
	for _, key := range slices.DeleteFunc(config.PolicyKeys(), config.IsLocalRetentionDefault) {
		line := fmt.Sprintf("  - %s: %s", key, policy.Text(key, first.Stored[key]))
		if key == config.MinISRKey && !agreed {
			line = fmt.Sprintf("  - %s: the controller's, because the files differ", key)
		}
		if _, dynamic := first.Cluster[key]; dynamic {
			line += fmt.Sprintf(" (outranked by a dynamic default: %s)", display.Clean(policy.Text(key, inForce[key])))
		}
		lines = append(lines, line)
	}
	if len(seen.Unseen) > 0 {
		lines = append(lines, display.AreText(seen.Unseen)+" not answering, and may keep more: nothing is deleted until every broker has run.")
	}
	return strings.Join(lines, "\n")
}
