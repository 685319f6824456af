package grouppages

import (
	"testing"

	"holdfast/internal/cli/lag"
)

func TestPlacesText_JoinsRuns(t *testing.T) {
	places := lag.Assignment{"a": {0, 1, 2, 4}, "b": {5, 6}}.Places()
	if got := placesText(places); got != "a/0–2, a/4, b/5–6" {
		t.Error(got)
	}
}
