package node

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignmentsvc"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/broker"
)

// retainedWarnAfter is how long a removed replica may remain on disk before the health report mentions it.
const retainedWarnAfter = 30 * time.Second

// retainedReplicaChecks returns a health check that lists the removed replicas whose files this broker still keeps,
// and why. Replicas with records that the partition may need come first.
func (n *Node) retainedReplicaChecks() []finding.Finding {
	var needed, others []string
	image := n.quorum.Image()
	for _, s := range n.broker.RetainedReplicas() {
		t := image.TopicByID(s.ID.TopicID)
		switch {
		case t == nil || t.Partitions[s.ID.Partition].HasReplica(n.dir.Identity().NodeID):
		case t.Deleted != nil:
			others = append(others, "a partition of a deleted topic (until its purge at the latest)")
		case s.IsNeeded():
			needed = append(needed, describeNeededReplica(s, t, n.dir.Identity().NodeID))
		case t.Partitions[s.ID.Partition].Leader == kafka.NoBroker && s.Err != nil:
			needed = append(needed, describeLeaderlessReplica(s, t, n.dir.Identity().NodeID))
		case n.o.Env.Clock.Since(s.Since) >= retainedWarnAfter:
			others = append(others, describeWaitingReplica(s, t))
		}
	}
	if len(needed)+len(others) == 0 {
		return nil
	}
	reason := fmt.Sprintf("%d stay on this broker until it has read their records from the other replicas: %s",
		len(needed)+len(others), healthcheck.ListNames(slices.Concat(needed, others)))
	if len(needed) > 0 && image.DepartureOf(n.dir.Identity().NodeID).Stage != meta.Staying {
		reason += ". Cancel this broker's drain or decommission first"
	}
	return []finding.Finding{finding.RemovedReplicasKept.New(reason)}
}

func describeNeededReplica(s broker.RetainedReplica, t *meta.Topic, self kafka.BrokerID) string {
	return fmt.Sprintf("%s-%d (none can read offset %d, so this may be the only good copy: `%s` lets it repair them)",
		t.Name, s.ID.Partition, s.Next, reassignmentsvc.ReaddReplicasCommand(t, s.ID.Partition, self))
}

func describeLeaderlessReplica(s broker.RetainedReplica, t *meta.Topic, self kafka.BrokerID) string {
	return fmt.Sprintf("%s-%d (it has no leader: if its replicas are lost, run `%s`, and then `%s`)", t.Name, s.ID.Partition,
		reassignmentsvc.ReaddReplicasCommand(t, s.ID.Partition, self),
		shell.Holdfast("topic recover", t.Name).With("-p", s.ID.Partition).With("--from", self))
}

func describeWaitingReplica(s broker.RetainedReplica, t *meta.Topic) string {
	state := fmt.Sprintf("at offset %d of %d", s.Next, s.End)
	switch {
	case s.Err != nil:
		state = strings.ReplaceAll(s.Err.Error(), "\n", "; ")
	case s.End == kafka.NoOffset:
		state = "not begun"
	}
	return fmt.Sprintf("%s-%d (%s)", t.Name, s.ID.Partition, state)
}

// joiningReplicas returns a health check that lists the added replicas that delay their reassignment, because they
// must first verify the files left from an earlier assignment to this broker.
func (n *Node) joiningReplicas() []finding.Finding {
	var stuck, reading []string
	image := n.quorum.Image()
	for _, j := range n.broker.JoiningReplicas() {
		switch t := image.TopicByID(j.ID.TopicID); {
		case t == nil || n.o.Env.Clock.Since(j.Since) < retainedWarnAfter:
		case j.Err != nil:
			stuck = append(stuck, fmt.Sprintf("%s-%d (cannot read offset %d: %v)", t.Name, j.ID.Partition, j.Next, j.Err))
		default:
			reading = append(reading, fmt.Sprintf("%s-%d (at offset %d of %d)", t.Name, j.ID.Partition, j.Next, j.End))
		}
	}
	if len(stuck)+len(reading) == 0 {
		return nil
	}
	reason := fmt.Sprintf("%d copy nothing until they have read and repaired the files that they had before: %s",
		len(stuck)+len(reading), healthcheck.ListNames(slices.Concat(stuck, reading)))
	if len(stuck) > 0 {
		reason += ". Start the replicas that are down. If none is, cancel the reassignment, and repeat it when this broker has " +
			"deleted its files"
	}
	return []finding.Finding{finding.AddedReplicasWait.New(reason)}
}

// keptOldCopies returns health checks for the old copies of replicas that this broker will not delete
// automatically. A decommission waits until those copies are gone.
func (n *Node) keptOldCopies() (list []finding.Finding) {
	var unread []string
	for _, s := range n.broker.FailedReadChecks() {
		if t := n.quorum.Image().TopicByID(s.ID.TopicID); t != nil {
			unread = append(unread, describeWaitingReplica(s, t))
		}
	}
	if len(unread) > 0 {
		list = append(list, finding.OldCopiesKept.Newf("%d stay, because their records cannot "+
			"be read from the other replicas: %s", len(unread), healthcheck.ListNames(unread)))
	}
	if dirs := n.broker.PermanentOldCopies(); len(dirs) > 0 {
		list = append(list, finding.OldCopiesKept.Newf("%d may have records that their partitions "+
			"have lost: %s. Read them with `holdfast log dump`, and then remove them by hand", len(dirs), healthcheck.ListNames(dirs)))
	}
	return list
}

func (n *Node) strayDirectories() []finding.Finding {
	var reason string
	switch count, err := n.broker.Strays(), n.broker.StraysErr(); {
	case err != nil && n.ready.Load():
		reason = fmt.Sprintf("it is unknown whether this broker keeps the files of removed replicas: %v. Check its disk", err)
	case count > 0:
		reason = fmt.Sprintf("%s not belong to any replica; see the log. If other brokers were restored from "+
			"backups or have lost records, these may have the only copy of acknowledged records",
			units.PluralAs(count, "partition directory does", "partition directories do"))
	default:
		return nil
	}
	return []finding.Finding{finding.StrayDirectories.New(reason)}
}
