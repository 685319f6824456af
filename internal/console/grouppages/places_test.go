package grouppages

import (
	"testing"
	"time"

	"holdfast/internal/ops/lag"
)

func TestPlacesText_JoinsRuns(t *testing.T) {
	places := lag.Assignment{"a": {0, 1, 2, 4}, "b": {5, 6}}.Partitions()
	if got := lag.PartitionsText(places); got != "a/0–2, a/4, b/5–6" {
		t.Error(got)
	}
}

func TestPictures_ShareOneRate(t *testing.T) {
	var all snapshotLimiter
	now := time.Unix(1e9, 0)
	for range 20 {
		all.charge(now, 200_000)
	}
	if soon, later := all.charge(now.Add(time.Minute), 0), all.charge(now.Add(time.Hour), 0); soon != 20*time.Second || later != 0 {
		t.Errorf("%s are owed after a minute, %s after an hour", soon, later)
	}
}
