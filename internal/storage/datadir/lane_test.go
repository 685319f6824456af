package datadir

import "testing"

func TestChooseLane(t *testing.T) {
	for name, test := range map[string]struct {
		facts laneFacts
		want  lane
	}{
		"it just fits":           {laneFacts{length: 100, room: 100}, journalLane},
		"it is a byte too large": {laneFacts{length: 101, room: 100}, bulkLane},
		"a gap":                  {laneFacts{length: 1, room: 100, hasGap: true}, bulkLane},
		"written once":           {laneFacts{length: 1, room: 100, isWrittenOnce: true}, bulkLane},
		"no payload":             {laneFacts{length: 1, room: 100, hasNoPayload: true}, bulkLane},
		"after a large append":   {laneFacts{length: 1, room: 100, isInBulkLane: true}, bulkLaneForNow},
		"after a fence":          {laneFacts{length: 1, room: 100, isFenceQueued: true}, bulkLaneForNow},
		"large, after a fence":   {laneFacts{length: 101, room: 100, isFenceQueued: true}, bulkLane},
		"a gap, in the lane":     {laneFacts{length: 1, room: 100, hasGap: true, isInBulkLane: true}, bulkLane},
	} {
		if got := chooseLane(test.facts); got != test.want {
			t.Errorf("%s: lane = %d, want %d", name, got, test.want)
		}
	}
}
