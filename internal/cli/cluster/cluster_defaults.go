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

// fileDifferences names the defaults on which brokers differ while each goes by its own. Afterwards the
// brokers say it themselves.
func (a *app) fileDifferences(ctx context.Context, adm *kadm.Client, l featureLevels) []string {
	if l.inForce == 0 || l.inForce >= int(meta.LevelDeletion) {
		return nil
	}
	seen, err := health.AskDefaults(ctx, a.Conn, adm, l.inForce)
	if err != nil {
		return []string{fmt.Sprintf("whether the brokers' files agree on retention is unknown: %v", err)}
	}
	return seen.Differences()
}

// firstDefaults says what finalising makes of the brokers' files; empty where it stores no first defaults.
func (a *app) firstDefaults(ctx context.Context, adm *kadm.Client, l featureLevels) string {
	if l.inForce >= int(meta.LevelDeletion) || l.newest < int(meta.LevelDeletion) {
		return ""
	}
	const intro = "From then on, all brokers go by the same defaults, the safest that any of them uses"
	seen, err := health.AskDefaults(ctx, a.Conn, adm, l.inForce)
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
			line += fmt.Sprintf(" (outranked by a dynamic default: %s)", display.Clean(policy.Text(key, inForce[key])))
		}
		lines = append(lines, line)
	}
	if len(seen.Unseen) > 0 {
		lines = append(lines, display.AreText(seen.Unseen)+" not answering, and may keep more: nothing is deleted until every broker has run.")
	}
	return strings.Join(lines, "\n")
}
