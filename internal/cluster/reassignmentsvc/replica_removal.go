package reassignmentsvc

import (
	"context"
	"fmt"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// CheckRemovals returns an error for each reassignment that might remove the last intact replica of some records,
// keyed by the index in `list`. It queries the brokers, because the metadata does not record corruption and the
// controller therefore cannot check this. It may be called on any node.
func (m *Service) CheckRemovals(ctx context.Context, list []controller.Reassignment) map[int]*controller.Error {
	image, drops, stays := m.o.Quorum.Image(), map[int]reassignment.Removal{}, map[kafka.BrokerID]bool{}
	for i, r := range list {
		if t := image.TopicByName(r.Topic); t != nil && r.Partition >= 0 && int(r.Partition) < len(t.Partitions) {
			if d, is := reassignment.RemovalOf(t.Partitions[r.Partition], r.Replicas); is {
				drops[i] = d
				for _, id := range d.Staying {
					stays[id] = true
				}
			}
		}
	}
	if len(drops) == 0 {
		return nil
	}
	staying := slices.DeleteFunc(slices.Clone(image.Hosts()), func(b *meta.Broker) bool { return !stays[b.ID] })
	disks, refusals := m.disksOf(ctx, staying, true), map[int]*controller.Error{}
	for i, d := range drops {
		switch damaged, isKnown := d.Damaged(disks); {
		case !isKnown:
			refusals[i] = &controller.Error{Code: kafka.ErrRequestTimedOut, Message: fmt.Sprintf("nothing was changed: none of the "+
				"in-sync replicas %v has said whether its copy is sound; try again", d.Staying)}
		case len(damaged) > 0:
			giveUp := shell.Holdfast("topic recover", list[i].Topic).With("-p", list[i].Partition).With("--without", d.Removed[0])
			refusals[i] = &controller.Error{Code: kafka.ErrPolicyViolation, Message: fmt.Sprintf("nothing was changed: the replicas %v "+
				"are damaged, and %v may have the only good copy. Let those run until the damage is repaired; if their disks are "+
				"permanently lost, see `%s`", damaged, d.Removed, giveUp)}
		}
	}
	return refusals
}
