package controller

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
)

// keepUnnamed restores settings that a non-incremental AlterConfigs would remove as a side effect, if removing them
// would weaken security or keep less data. It returns a warning that lists the kept settings. Rejecting the request
// instead would permanently break tools that know only their own setting.
func (d *decision) keepUnnamed(r meta.Resource, before, after map[string]string) string {
	var kept []string
	for _, key := range slices.Sorted(maps.Keys(before)) {
		if _, named := after[key]; !named && d.protects(r, before, key) {
			after[key] = before[key]
			if r.Type != meta.ResourceTopic || !d.settings().IsImpliedByTiering(key, before[key]) {
				kept = append(kept, key+"="+clip(before[key]))
			}
		}
	}
	if len(kept) == 0 {
		return ""
	}
	return fmt.Sprintf("AlterConfigs replaces all settings, but these were kept although it does not name them: %s. "+
		"IncrementalAlterConfigs removes them", strings.Join(kept, ", "))
}

// protects reports whether removing the setting `key` from the resource would weaken security or put data at risk.
func (d *decision) protects(r meta.Resource, settings map[string]string, key string) bool {
	switch {
	case r.Type == meta.ResourceTopic && isTieringSetting(key) && isTiered(d.image, d.image.TopicByName(r.Name)):
		return true
	case r.Type == meta.ResourceTopic: // Otherwise a tool that sets only segment.ms could cause unread records to be deleted.
		return key == config.GroupsKey || key == config.GroupsMaxKey || key == config.ArchiveEnableKey || key == config.DeadLettersKey
	case r.Type == meta.ResourceGroup: // Otherwise a tool that sets only the lock duration could disable the dead letter topic.
		return key == config.DeadLetterTopicKey || key == config.DeadLetterCopyKey
	case key == config.SecurityModeKey, key == config.ReplaceAfterKey, key == config.DeletedKeptForKey,
		key == config.ArchiveHistoryKey, key == config.ArchiveIntervalKey, config.IsFloorKey(key):
		return true
	case key == config.AcksPolicyKey: // The floor of acks.policy needs the cluster-wide default.
		return r.IsCluster() && d.floor().Acks > config.AcksLeaderOnly
	case key == config.DeletionPausedKey:
		return policy.Pauses(settings)
	case key == "log.cleaner.enable" || key == "log.cleaner.threads":
		return config.Default().InForce(map[string]string{key: settings[key]}, nil).Cleaner.Threads == 0
	case !config.IsPolicy(key):
		return false
	}
	with := policy.Read(d.image)
	if with.Stored == nil {
		with = with.WithFile(d.in.Config.NodeID, d.in.Config.StaticPolicy())
		if len(with.Unreported()) > 0 { // A broker that has not reported its configuration file yet may have a weaker default.
			return true
		}
	}
	rest := maps.Clone(settings)
	delete(rest, key)
	without := with
	if r.IsCluster() {
		without.Cluster = config.PolicyIn(rest)
	}
	for _, h := range with.Hosts {
		if meta.BrokerResource(h.ID) == r {
			without = with.WithDynamic(h.ID, rest)
		}
	}
	if without.Stored != nil {
		without = without.Settled("")
	}
	return slices.Contains(policy.Weakened(with, without), key)
}

// warnOfOneBroker returns a warning if the change sets a topic policy default, such as retention, on a single
// broker and not on the cluster.
func warnOfOneBroker(r ResourceChange) string {
	for _, c := range r.Changes {
		if c.Op != ConfigDelete && config.IsPolicy(c.Key) && !r.Resource.IsCluster() {
			return policy.PerBrokerWarning(c.Key)
		}
	}
	return ""
}
