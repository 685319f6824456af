package backups_test

import (
	"slices"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/tests/harness/fixture"
)

// startTieredRig starts a cluster with an archive, in which restore points are read back after one second.
func startTieredRig(t *testing.T, brokers int, settings ...string) fixture.ArchiveCluster {
	return fixture.StartArchiveCluster(t, brokers, append([]string{config.ArchiveSettleKey, "1000"}, settings...)...)
}

// tieredTopic creates a topic that keeps its records for ever, but on the disks for only one second. `settings`
// override that. It returns when every partition has its meta.Tier record.
func tieredTopic(v fixture.ArchiveCluster, name string, partitions int32, settings ...string) {
	v.T.Helper()
	v.Topic(name, partitions, append([]string{config.RemoteStorageKey, "true", config.LocalRetentionMsKey, "1000", "retention.ms", "-1"},
		settings...)...)
	awaitTiered(v, name)
}

// awaitTiered waits until every partition of the topic has its meta.Tier record.
func awaitTiered(v fixture.ArchiveCluster, topic string) {
	v.T.Helper()
	v.Await(topic+" is tiered", func() bool {
		t := v.Metadata().TopicByName(topic)
		return t != nil && !slices.ContainsFunc(t.Partitions, func(p meta.Partition) bool { return v.Tier(topic, p.Index) == nil })
	})
}
