package log_test

import (
	"bytes"
	"testing"

	"holdfast/internal/storage/log"
)

// The data from another replica may end inside the bad sector, where its segment ends. The repair must not write
// part of that sector, because the write would fail and stop the broker.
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
