package meta_test

import (
	"testing"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func TestBalanceSpending_CountsForADayAndSurvivesASnapshot(t *testing.T) {
	hour := func(n int64) kafka.Timestamp { return kafka.Timestamp((500_000 + n) * time.Hour.Milliseconds()) }
	image := imageAt(t, meta.LevelLoad)
	// The first charge comes from a clock that is a year ahead.
	for _, at := range []int64{9000, 0, 0, 10} {
		image, _ = mustApply(t, image, image.Offset()+1, image.BalanceSpendingWith(hour(at), 100))
	}
	restored, _ := mustApply(t, meta.Empty(), image.Offset(), image.Records()...)
	for at, want := range map[int64]int64{9: 300, 24: 300, 25: 100, 35: 0, 9000: 0} {
		if got := restored.BalanceSpent(hour(at)); got != want {
			t.Errorf("in hour %d, %d bytes are spent, want %d", at, got, want)
		}
	}
}
