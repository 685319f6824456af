package log_test

import (
	"testing"

	"holdfast/internal/storage/log"
)

// TestWound_BesideAGap: giving up one wrong place does not make another one larger.
func TestWound_BesideAGap(t *testing.T) {
	m, o, _ := mendable(t)
	for _, at := range []int64{10_000, 40_000} {
		must(t, m.Corrupt(segmentFile(0, ".log"), at, make([]byte, 1000)))
	}
	l, _, err := log.Open(o, log.Replay{Clean: true})
	must(t, err)
	name := segmentFile(0, ".log")
	first, err := l.Wound(&log.CorruptionError{File: name, Position: 10_000})
	must(t, err)
	second := l.Wounds()[1]
	gap, err := l.Gap(first, "", 0)
	must(t, err)
	must(t, l.Heal(first, gap))
	again, err := l.Wound(&log.CorruptionError{File: name, Position: second.Position})
	must(t, err)
	if again == nil || again.From != second.From || again.To != second.To {
		t.Errorf("it was [%d, %d), and is %+v", second.From, second.To, again)
	}
	must(t, l.Close())
}
