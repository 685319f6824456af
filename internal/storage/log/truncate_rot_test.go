package log_test

import (
	"bytes"
	"fmt"
	"testing"

	"holdfast/internal/storage/log"
)

// TestTruncateSuffix_AtWrongBytes: what a cut takes away may be wrong. No other replica has it
// then, and the log must be able to follow again.
func TestTruncateSuffix_AtWrongBytes(t *testing.T) {
	for _, reopened := range []bool{false, true} {
		for _, sealed := range []bool{false, true} {
			for _, known := range []bool{false, true} {
				for _, flip := range []int64{10, 16, 23, 80} { // length, magic, last offset, a record
					t.Run(fmt.Sprintf("reopened=%t,sealed=%t,known=%t,byte=%d", reopened, sealed, known, flip), func(t *testing.T) {
						m := newMem(4)
						o := testOptions(m)
						l, err := log.Create(o)
						must(t, err)
						for range 300 {
							appendBatch(t, l, 1, 300, 1000)
						}
						all := readAll(t, l, 0)
						size := int64(headerOf(all).Size())
						if sealed {
							must(t, l.Roll())
							_, err := l.Checkpoint()
							must(t, err)
						}
						if reopened {
							must(t, l.Close())
							l, _ = mustOpen(t, o, log.Replay{Clean: true})
						}
						must(t, m.FlipBit(segmentFile(0, ".log"), 200*size+flip))
						if known {
							if r, err := l.ReadVerified(200, 300, 1, true); err == nil {
								t.Fatalf("it is read: %+v", r)
							}
						}
						if err := l.TruncateSuffix(200); err != nil {
							t.Fatal(err)
						}
						if got := readAll(t, l, 0); l.End() != 200 || !bytes.Equal(got, all[:200*size]) {
							t.Errorf("it ends at %d", l.End())
						}
						appendBatch(t, l, 1, 300, 1000)
						must(t, l.Close())
						l, _ = mustOpen(t, o, log.Replay{Clean: true})
						must(t, l.Close())
						mustCheck(t, m, testDir)
					})
				}
			}
		}
	}
}
