package scan

import (
	"testing"
	"time"

	"holdfast/internal/protocol/record"
)

// The leader's clock was behind the coordinator's, so the marker seems older than its transaction.
func TestFindMarker_FindsAMarkerBeforeTheExpectedTime(t *testing.T) {
	m := newModel(1)
	m.logs[0].add(t, record.Options{}, 7, 1000, "paid")
	m.logs[0].finish(7, 1001, Committed)
	m.logs[0].add(t, record.Options{}, 0, 90_000, "later")
	for producer, want := range map[int64]bool{7: true, 8: false} {
		marker, found, err := FindMarker(t.Context(), m, MarkerQuery{Since: time.UnixMilli(60_000), Producer: producer})
		if err != nil || found != want || found && marker.BaseOffset != 1 {
			t.Errorf("producer %d: found %t at offset %d, %v", producer, found, marker.BaseOffset, err)
		}
	}
}
