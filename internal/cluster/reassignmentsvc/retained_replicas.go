package reassignmentsvc

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// ReaddReplicasCommand returns the CLI command that adds replicas of a partition on the brokers `holders`, which
// still have the files of removed replicas.
func ReaddReplicasCommand(t *meta.Topic, index kafka.PartitionIndex, holders ...kafka.BrokerID) shell.Command {
	var ids []string
	for _, id := range slices.Concat(t.Partitions[index].Replicas, holders) {
		ids = append(ids, fmt.Sprint(id))
	}
	return shell.Holdfast("topic move", t.Name).With("-p", index).With("--to", strings.Join(ids, ","))
}

// DataLossRefusal explains why records of a partition must not be declared lost yet: some broker may still have
// them in the files of a removed replica. It returns "" if there is no objection. Brokers that are down are not
// waited for, unless the metadata says that they retain replicas; they set their files aside when they learn of the
// loss. It may be called on any node.
func (m *Service) DataLossRefusal(ctx context.Context, id kafka.TopicIDPartition) string {
	image := m.o.Quorum.Image()
	state, exists := image.Partition(id)
	if !exists {
		return ""
	}
	disks := m.disks(ctx, image, false)
	holders := slices.DeleteFunc(slices.Sorted(maps.Keys(disks)), func(b kafka.BrokerID) bool {
		return state.HasReplica(b) || !slices.Contains(disks[b].RetainedReplicas, id)
	})
	if len(holders) == 0 {
		return cmp.Or(oldCopyRefusal(id, state, disks), noReportRefusal(image, state, disks), leaverRefusal(image, state))
	}
	return fmt.Sprintf("nothing was changed: the brokers %v keep the files of removed replicas, which may have the records. "+
		"Bring them back with `%s`, without --wait, and run `holdfast topic recover` again", holders,
		ReaddReplicasCommand(image.TopicByID(id.TopicID), id.Partition, holders...))
}

// oldCopyRefusal returns a refusal message if a broker has set aside an old copy of the partition, which an
// operator can read but automatic repair cannot use. It returns "" otherwise. It also returns "" for a leaderless
// partition, whose recovery should not wait and does not delete the old copy.
func oldCopyRefusal(id kafka.TopicIDPartition, state meta.Partition, disks map[kafka.BrokerID]*reassignment.Disk) string {
	for _, b := range slices.Sorted(maps.Keys(disks)) {
		for _, dir := range slices.Sorted(maps.Keys(disks[b].OldCopies)) {
			if disks[b].OldCopies[dir] == id && state.Leader != kafka.NoBroker {
				return fmt.Sprintf("nothing was changed: broker %d keeps an old copy in %s, which may have the records. Move that "+
					"out of its data directory, read it with `holdfast log dump`, and run `holdfast topic recover` again", b, dir)
			}
		}
	}
	return ""
}

// noReportRefusal returns a refusal message if an unfenced broker without a replica of the partition has not sent
// its disk report, and "" otherwise.
func noReportRefusal(image *meta.Image, state meta.Partition, disks map[kafka.BrokerID]*reassignment.Disk) string {
	for _, b := range image.Hosts() {
		if !b.Fenced && !state.HasReplica(b.ID) && disks[b.ID] == nil {
			return fmt.Sprintf("nothing was changed: broker %d has not said whether it keeps the files of a removed replica; "+
				"try again, or stop it", b.ID)
		}
	}
	return ""
}

// leaverRefusal returns a refusal message if a leaving broker is down and retains removed replicas, and "" otherwise. As in
// oldCopyRefusal, a leaderless partition does not wait.
func leaverRefusal(image *meta.Image, state meta.Partition) string {
	for d := range image.Departures() {
		if d.Retains && image.Broker(d.Broker).Fenced && !state.HasReplica(d.Broker) && state.Leader != kafka.NoBroker {
			return fmt.Sprintf("nothing was changed: broker %d is down, and keeps the files of removed replicas, which may have the "+
				"records. Start it, or give them up with `%s`", d.Broker, clusterCommand("unregister", d.Broker))
		}
	}
	return ""
}
