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
	verb := "may lack"
	for _, p := range replicas {
		if d, is := errors.AsType[*follower.DivergedError](p.Err()); is {
			records := fmt.Sprintf("from offset %d", d.Cut)
			if d.IsUncompared {
				records += ", which the leader has deleted or evicted, and cannot compare"
			} else {
				verb = "lacks"
			}
			places = append(places, fmt.Sprintf("%s-%d %s (`%s`)", p.Topic(), p.ID().Partition, records,
				shell.Holdfast("topic recover", p.Topic()).With("-p", p.ID().Partition)))
		}
	}
	if len(places) == 0 {
		return nil
	}
	return []finding.Finding{finding.Diverged.Newf(
		"%d replicas have acknowledged records that their leader %s, and will not catch up. This may be the only copy: keep this "+
			"broker's directory, and stop a leader that runs on a backup. %s", len(places), verb, healthcheck.ListNames(places))}
}
