package controller

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// keepUnnamed restores the settings of a topic or a group that a non-incremental AlterConfigs would remove as a side
// effect, if removing them would keep less data. It returns a warning that lists the kept settings. Rejecting the request
// instead would permanently break tools that know only their own setting.
func (d *decision) keepUnnamed(r meta.Resource, before, after map[string]string) string {
	var kept []string
	for _, key := range slices.Sorted(maps.Keys(before)) {
		if _, named := after[key]; !named && d.protects(r, key) {
			after[key] = before[key]
			if r.Type != meta.ResourceTopic || !d.settings().IsImpliedByTiering(key, before[key]) {
				kept = append(kept, key+"="+clip(before[key]))
			}
		}
	}
	if len(kept) == 0 {
		return ""
	}
	return keptWarning(kept)
}

// keepExclusion restores a topic's archive.enable=false that a tool has removed, and returns a warning. Records that have
// entered the backups cannot be taken back. The request succeeds, because a tool would otherwise never call the topic ready.
func keepExclusion(topic string, before, after map[string]string) string {
	was, err := config.ParseValue(config.Bool, before[config.ArchiveEnableKey])
	if _, remains := after[config.ArchiveEnableKey]; remains || err != nil || was.Bool {
		return ""
	}
	after[config.ArchiveEnableKey] = before[config.ArchiveEnableKey]
	return fmt.Sprintf("%s=false was kept although the request removes it. Declare it in the client's settings, or back the topic up "+
		"with `%s`", config.ArchiveEnableKey, shell.Holdfast("topic alter", topic).With("--set", config.ArchiveEnableKey+"=true"))
}

// protects reports whether removing the setting `key` from a topic or a group would put records at risk.
func (d *decision) protects(r meta.Resource, key string) bool {
	switch {
	case r.Type == meta.ResourceGroup: // Otherwise a tool that sets only the lock duration could disable the dead letter topic.
		return key == config.DeadLetterTopicKey || key == config.DeadLetterCopyKey
	case isTieringSetting(key) && isTiered(d.image, d.image.TopicByName(r.Name)):
		return true
	}
	// Otherwise a tool that sets only segment.ms could cause unread records to be deleted.
	return key == config.GroupsKey || key == config.GroupsMaxKey || key == config.ArchiveEnableKey || key == config.DeadLettersKey
}

// keepAllUnnamed restores every setting of the cluster or of a broker that a non-incremental AlterConfigs omits, and returns
// a warning that lists them. A request that changes nothing else is refused, because it would report a removal that did not
// happen.
func keepAllUnnamed(r meta.Resource, before, after map[string]string) (warning string, _ *Error) {
	var kept []string
	for _, key := range slices.Sorted(maps.Keys(before)) {
		if _, named := after[key]; !named {
			after[key] = before[key]
			kept = append(kept, key)
		}
	}
	if len(kept) == 0 {
		return "", nil
	}
	if !maps.Equal(before, after) {
		return keptWarning(kept), nil
	}
	remove := shell.Holdfast("cluster config set").With("--delete", "KEY")
	if !r.IsCluster() {
		remove = remove.With("--broker", r.Name)
	}
	return "", refuse(kafka.ErrInvalidRequest, "the request changes no value, and AlterConfigs does not remove the settings of brokers "+
		"that it omits: %s. To remove one, use IncrementalAlterConfigs or `%s`", clip(strings.Join(kept, ", ")), remove)
}

func keptWarning(kept []string) string {
	return fmt.Sprintf("AlterConfigs replaces all settings, but these were kept although it does not name them: %s. "+
		"IncrementalAlterConfigs removes them", strings.Join(kept, ", "))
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
