package health

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/ops/display"
)

// lowered is a default of a topic setting that keeps less after a change.
type lowered struct{ From, To string }

// DefaultsChange is what a change of dynamic settings means for the topics that follow the defaults.
type DefaultsChange struct {
	Lowered map[string]lowered // by the name of the topic setting
	Resumes bool               // it ends a pause of deletion
}

// withChanges returns settings after the changes.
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

// Change works out what the changes do, to the cluster's settings or to those of some brokers.
func (s defaultsSeen) Change(changes []kadm.AlterConfig, brokers []int32) DefaultsChange {
	x, after := DefaultsChange{Lowered: map[string]lowered{}}, s.Defaults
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
			continue // it only seems so, for a broker that is down
		}
		name := config.TopicKeyOf(key)
		if name == "" {
			continue // offsets.retention.minutes, which the brokers take only from their files
		}
		for i, h := range after.Hosts { // until defaults are stored, the broker that keeps least may lead
			l := lowered{s.UsedBy(s.Hosts[i], key), after.UsedBy(h, key)}
			least, found := x.Lowered[name]
			if policy.Safer(key, l.From, l.To) != l.To && (!found || policy.Safer(key, l.To, least.To) == least.To) {
				x.Lowered[name] = l
			}
		}
	}
	return x
}
