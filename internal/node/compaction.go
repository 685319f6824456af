package node

import (
	"fmt"
	"slices"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/serving/admin"
)

// lateCompaction returns a warning that lists the replicas whose compaction has failed or is overdue, with the
// reason for the first replica. It returns "" if there are none.
func (n *Node) lateCompaction() string {
	var names []string
	first, why := "", ""
	for _, p := range withoutDeleted(n.cleaner.Late()) {
		name := kafka.TopicPartition{Topic: p.Topic(), Partition: p.ID().Partition}.String()
		if names = append(names, name); first == "" || name < first {
			report, _ := n.cleaner.Report(p)
			first, why = name, report.State
		}
	}
	if len(names) == 0 {
		return ""
	}
	slices.Sort(names)
	return fmt.Sprintf("late, so these partitions grow: %s. %s: %s", healthcheck.ListNames(names), first, why)
}

func (n *Node) fillCleaner(v *admin.View) { v.Cleaner = admin.Cleaner(n.cleaner.Counts()) }

// isCompacting implements archivesvc.Options.IsCompacting.
func (n *Node) isCompacting(p *partition.Partition) bool {
	report, _ := n.cleaner.Report(p)
	return report.Busy
}

// compactionPause implements compactionsvc.Options.Pause.
func (n *Node) compactionPause(p *partition.Partition) (state, ending string) {
	t := n.quorum.Image().TopicByID(p.ID().TopicID)
	if t == nil {
		return "", ""
	}
	return policy.CompactionPause(n.broker.Settings(), t)
}
