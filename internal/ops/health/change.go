package health

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/ops/display"
)

// loweredDefault holds the old and new value of a topic default that a change makes less safe, such as a shorter
// retention.
type loweredDefault struct{ From, To string }

// DefaultsChange describes how a change of dynamic broker settings affects the topics that use the defaults.
type DefaultsChange struct {
	Lowered map[string]loweredDefault // Lowered is keyed by the name of the topic setting.
	Resumes bool                      // Resumes is true if the change resumes deletion after a pause.
}

// withChanges returns a copy of the settings with the changes applied.
func withChanges(settings map[string]string, changes []kadm.AlterConfig) map[string]string {
	after := map[string]string{}
	maps.Copy(after, settings)
	for _, c := range changes {
		if c.Op == kadm.DeleteConfig {
			delete(after, c.Name)
		} else {
			after[c.Name] = display.Deref(c.Value)
		}
	}
	return after
}

// Change predicts the effect of applying `changes` to the given brokers, or to the cluster-wide settings if
// `brokers` is empty.
func (s clusterDefaults) Change(changes []kadm.AlterConfig, brokers []int32) DefaultsChange {
	x, after := DefaultsChange{Lowered: map[string]loweredDefault{}}, s.Defaults
	if len(brokers) == 0 {
		after.Cluster = config.PolicyIn(withChanges(s.Cluster, changes))
		x.Resumes = s.paused && !policy.Pauses(withChanges(map[string]string{config.DeletionPausedKey: "true"}, changes))
	}
	for _, h := range s.Hosts {
		if slices.Contains(brokers, int32(h.ID)) {
			after = after.WithDynamic(h.ID, withChanges(h.Dynamic, changes))
		}
	}
	if after.Stored != nil && len(brokers) > 0 {
		after = after.Settled("")
	}
	for _, key := range policy.Weakened(s.Defaults, after) {
		if !slices.ContainsFunc(changes, func(c kadm.AlterConfig) bool { return c.Name == key }) {
			continue // This key is not being changed; it only appears weakened because a broker is down.
		}
		name := config.TopicKeyOf(key)
		if name == "" {
			continue // Skip offsets.retention.minutes, which brokers read only from their files.
		}
		// Until the cluster stores its defaults, any broker may become leader and apply its own, so use the least
		// safe value.
		for i, h := range after.Hosts {
			l := loweredDefault{s.UsedBy(s.Hosts[i], key), after.UsedBy(h, key)}
			least, found := x.Lowered[name]
			if policy.Safer(key, l.From, l.To) != l.To && (!found || policy.Safer(key, l.To, least.To) == least.To) {
				x.Lowered[name] = l
			}
		}
	}
	return x
}
