package node

import (
	"fmt"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/replication/partition"
)

// tierRecovery returns a health check that lists the tiered partitions which this broker should lead, but whose logs it
// cannot make continue the records in the store. The metadata names a leader for them, so no other check notices.
func tierRecovery(failed map[*partition.Partition]error) []finding.Finding {
	var places []string
	for p, err := range failed {
		places = append(places, fmt.Sprintf("%s-%d (%v)", p.Topic(), p.ID().Partition, err))
	}
	if len(places) == 0 {
		return nil
	}
	slices.Sort(places)
	return []finding.Finding{finding.TierRecovery.New("these tiered partitions serve no requests, because this " +
		"broker cannot set aside the local records that the store replaces, and keeps trying: " + healthcheck.ListNames(places))}
}
