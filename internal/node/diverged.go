package node

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"strings"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/platform/shell"
	"holdfast/internal/replication/follower"
	"holdfast/internal/replication/partition"
)

const (
	lackedText = "this broker has acknowledged records that the leader lacks, and will not catch up: %s. This may be the only copy, so " +
		"make a copy of this broker's directory. If brokers run on a snapshot, stop them, and recover each partition (`%s`), or the " +
		"cluster if they are most of its controllers. Otherwise see docs/guide/recover.md"
	uncomparedText = "the leader has deleted or evicted records that this broker still has, and cannot compare them, so these replicas " +
		"stay offline: %s. If a broker was restored from a snapshot, they may have the only copy. If none was, stop this broker, move " +
		"them out of its data directory, and start it; see docs/guide/recover.md"
)

// diverged returns a health check that lists the replicas with committed records that their leader lacks or cannot
// compare, for example after the leader's directory was restored from a snapshot. Such a replica looks like any lagging
// replica, and an operator who "repaired" it by emptying its directory would lose the records.
func diverged(replicas []*partition.Partition) []finding.Finding {
	var lacked, uncompared, texts []string
	var first *partition.Partition // of those in `lacked`
	for _, p := range replicas {
		switch d, is := errors.AsType[*follower.DivergedError](p.Err()); {
		case !is:
		case d.IsUncompared:
			uncompared = append(uncompared, path.Base(p.Log().Dir()))
		default:
			first, lacked = cmp.Or(first, p), append(lacked, fmt.Sprintf("%s-%d from offset %d", p.Topic(), p.ID().Partition, d.Cut))
		}
	}
	if first != nil {
		texts = append(texts, fmt.Sprintf(lackedText, healthcheck.ListNames(lacked),
			shell.Holdfast("topic recover", first.Topic()).With("-p", first.ID().Partition)))
	}
	if len(uncompared) > 0 {
		texts = append(texts, fmt.Sprintf(uncomparedText, healthcheck.ListNames(uncompared)))
	}
	if len(texts) == 0 {
		return nil
	}
	return []finding.Finding{finding.Diverged.New(strings.Join(texts, "; also, "))}
}
