package mirrorcall_test

import (
	"testing"

	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorcall"
)

func TestTombstonesKept_OnlyForAsLongAsTheSourceHasStated(t *testing.T) {
	for stated, want := range map[string]int64{"": 0, "soon": 0, "-1": 0, "0": 0, "60000": 60000} {
		ofSource := map[string]string{"cleanup.policy": "compact"}
		if stated != "" {
			ofSource["delete.retention.ms"] = stated
		}
		if got, compacts := mirrorcall.TombstonesKept(config.MirrorSettings(ofSource, false)); got != want || !compacts {
			t.Errorf("with %q at the source: %d, %t; want %d", stated, got, compacts, want)
		}
	}
}
