package archivesvc

import (
	"testing"

	"holdfast/internal/cluster/meta"
)

func TestMayHaveGaps_FollowsTheLossLedger(t *testing.T) {
	ledger := []*meta.Incident{{Number: 1, Cause: meta.RecordsDeclaredLost, Ranges: []meta.Range{{From: 0, To: 3}}},
		{Number: 2, Cause: meta.EvictedRecordsLost, Ranges: []meta.Range{{From: 3, To: 6}}}}
	first, second := []*meta.DamagedObject{{From: 0, To: 3, Blocks: 1}}, []*meta.DamagedObject{{From: 3, To: 6, Blocks: 1}}
	if mayHaveGaps(ledger, 2, second) {
		t.Error("a chunk that was put back counts as given up")
	}
	if !mayHaveGaps(ledger, 2, first) || !mayHaveGaps(ledger, 0, second) {
		t.Error("an overlapping or new entry is overlooked")
	}
}
