package api

// This file handles the removal of topic settings that keep records.
//
// Deviations from Apache Kafka:
//   - If AlterConfigs or IncrementalAlterConfigs removes a setting so that records expire sooner, those records stay
//     for topic.delete.retention.ms, unless the resource has the tagged field RemoveNow.
//   - Meanwhile DescribeConfigs describes the setting as removed, and adds the read-only entry holdfast.removed.KEY.
//   - Without RemoveNow, archive.enable=false is not removed at all, although the request succeeds.

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
)

// describedRemoved returns an entry for each removed setting in force. The entries have the source of a default, so
// that tools do not try to remove them.
func (a *API) describedRemoved(t *meta.Topic) (list []config.Described) {
	inForce := policy.Overrides(a.settings(), t)
	for _, s := range t.Removed {
		key := config.Key{Name: policy.RemovedPrefix + s.Key, Type: config.String,
			Doc: "The value that is in force until the removal of " + s.Key + " takes effect."}
		list = append(list, config.Described{Key: key, Value: new(inForce[s.Key]), Source: config.SourceDefault, ReadOnly: true})
	}
	return list
}
