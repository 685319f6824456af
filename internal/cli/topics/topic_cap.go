package topics

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
)

// registeredBrokers counts the brokers for --cap-replicas. Those that are down count too, so that an outage does not
// weaken a new topic.
func (a *App) registeredBrokers(ctx context.Context) (int, error) {
	n := len(a.Conn.Registered(ctx))
	if n == 0 {
		return 0, failure.WithFix(errors.New("--cap-replicas: the cluster did not list its registered brokers"),
			"Try again, or apply the files without that flag.")
	}
	return n, nil
}

// capped returns the topic with its replicas and min.insync.replicas limited to the number of brokers. Neither falls
// below what the existing topic has. `unmet` describes the values in the file that are lower than that.
func (w wantedTopic) capped(brokers int, has kadm.TopicDetail, configs []kadm.Config) (_ wantedTopic, unmet []string) {
	limit := func(name string, wanted, current int) int {
		if wanted < current {
			unmet = append(unmet, fmt.Sprintf("%s: %d, which --cap-replicas does not lower to %d", name, current, wanted))
		}
		return max(min(wanted, brokers), current)
	}
	if w.Replicas > 0 {
		current := 0
		for _, p := range has.Partitions {
			current = max(current, len(p.Replicas))
		}
		w.Replicas = wantedReplicas(limit("replicas", int(w.Replicas), current))
	}
	wanted, err := strconv.Atoi(strings.TrimSpace(w.Configs[minISRKey]))
	if err == nil && wanted > 0 { // The broker refuses other values.
		current, _ := strconv.Atoi(strings.TrimSpace(plan.SettingsFrom(configs).Values[minISRKey])) // A new topic has none.
		w.Configs = maps.Clone(w.Configs)
		w.Configs[minISRKey] = strconv.Itoa(limit(minISRKey, wanted, current))
	}
	return w, unmet
}
