package log_test

import (
	"bytes"
	"testing"

	"holdfast/internal/storage/log"
)

// TestHeal_ACopyThatEndsInTheBadSector: the other replica's segment may end there. A write of a part of the sector would fail,
// and that stops the broker.
func TestHeal_ACopyThatEndsInTheBadSector(t *testing.T) {
	m, o, all := mendable(t)
	must(t, m.Spoil(segmentFile(0, ".log"), 9000))
	l, _, err := log.Open(o, log.Replay{Clean: true})
	must(t, err)
	defer l.Close()
	mend(t, l, scrubAll(t, l)[0], all, 1)
	if got := readAll(t, l, 0); !bytes.Equal(got, all) {
		t.Error("the log holds something else now")
	}
}
