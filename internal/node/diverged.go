package node

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"strings"

	"holdfast/internal/cluster/brokerfacts"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/follower"
	"holdfast/internal/replication/partition"
)

const (
	lackedText = "this broker has acknowledged records that the leader lacks, and will not catch up: %s. This may be the only copy, so " +
		"make a copy of this broker's directory. If brokers run on a snapshot, stop them, and recover each partition (`%s`), or the " +
		"cluster if they are most of its controllers. Otherwise see docs/guide/recover.md"
	uncomparedText = "the leader has deleted or evicted records that this broker still has, and cannot compare them, so these replicas " +
		"stay offline: %s. Each new leader compares them again, so first elect another in-sync replica%s. If that does not help and " +
		"a broker was restored from a snapshot, they may have the only copy. If none was, stop this broker, move them out of its " +
		"data directory, and start it; see docs/guide/recover.md"
)

// divergence returns why the replica is offline if it has diverged, and nil otherwise.
func divergence(p *partition.Partition) *follower.DivergedError {
	d, _ := errors.AsType[*follower.DivergedError](p.Err())
	return d
}

// divergedReplicas returns the fact from which other brokers and commands learn not to wait for these replicas.
func divergedReplicas(replicas []*partition.Partition) (d brokerfacts.DivergedReplicas) {
	for _, p := range replicas {
		if divergence(p) != nil {
			d.Add(kafka.TopicPartition{Topic: p.Topic(), Partition: p.ID().Partition})
		}
	}
	return d
}

// electCommand returns the command that gives the partition of a diverged replica another leader, or "" if no other
// replica is in sync.
func electCommand(image *meta.Image, self kafka.BrokerID, p *partition.Partition) string {
	t := image.Served().TopicByID(p.ID().TopicID)
	if t == nil || int(p.ID().Partition) >= len(t.Partitions) {
		return ""
	}
	state := t.Partitions[p.ID().Partition]
	for _, id := range state.ISR {
		if id != state.Leader && id != self {
			return shell.Holdfast("topic elect", p.Topic()).With("-p", p.ID().Partition).With("--leader", id).String()
		}
	}
	return ""
}

// diverged returns a health check that lists the replicas with committed records that their leader lacks or cannot
// compare, for example after the leader's directory was restored from a snapshot. Such a replica looks like any lagging
// replica, and an operator who "repaired" it by emptying its directory would lose the records.
func diverged(image *meta.Image, self kafka.BrokerID, replicas []*partition.Partition) []finding.Finding {
	var lacked, uncompared, texts []string
	var first *partition.Partition // of those in `lacked`
	var elect string               // for the first replica in `uncompared` that has such a command
	for _, p := range replicas {
		switch d := divergence(p); {
		case d == nil:
		case d.IsUncompared:
			uncompared = append(uncompared, path.Base(p.Log().Dir()))
			elect = cmp.Or(elect, electCommand(image, self, p))
		default:
			first, lacked = cmp.Or(first, p), append(lacked, fmt.Sprintf("%s-%d from offset %d", p.Topic(), p.ID().Partition, d.Cut))
		}
	}
	if first != nil {
		texts = append(texts, fmt.Sprintf(lackedText, healthcheck.ListNames(lacked),
			shell.Holdfast("topic recover", first.Topic()).With("-p", first.ID().Partition)))
	}
	if len(uncompared) > 0 {
		how := " if there is one"
		if elect != "" {
			how = " (`" + elect + "`)"
		}
		texts = append(texts, fmt.Sprintf(uncomparedText, healthcheck.ListNames(uncompared), how))
	}
	if len(texts) == 0 {
		return nil
	}
	return []finding.Finding{finding.Diverged.New(strings.Join(texts, "; also, "))}
}
