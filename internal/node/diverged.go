package node

import (
	"errors"
	"fmt"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/platform/shell"
	"holdfast/internal/replication/follower"
	"holdfast/internal/replication/partition"
)

// diverged returns a health check that lists the replicas with committed records that their leader lacks, for
// example after the leader's directory was restored from a backup. Such a replica looks like any lagging replica,
// and an operator who "repaired" it by emptying its directory would lose the records.
func diverged(replicas []*partition.Partition) []finding.Finding {
	var places []string
	for _, p := range replicas {
		if d, is := errors.AsType[*follower.DivergedBelowHighWatermarkError](p.Err()); is {
			places = append(places, fmt.Sprintf("%s-%d from offset %d (`%s`)", p.Topic(), p.ID().Partition, d.Cut,
				shell.Holdfast("topic recover", p.Topic()).With("-p", p.ID().Partition)))
		}
	}
	if len(places) == 0 {
		return nil
	}
	return []finding.Finding{finding.Diverged.Newf(
		"%d replicas have acknowledged records that their leader lacks, and will not catch up. This may be the only copy: keep this "+
			"broker's directory, and stop a leader that runs on a backup. %s", len(places), healthcheck.ListNames(places))}
}
