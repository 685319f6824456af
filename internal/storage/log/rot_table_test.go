package log_test

import (
	"bytes"
	"strings"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

// Without a window the producer table is built from the headers of the whole log, and else
// from those after it. No checksum covers a base offset: whichever bit of one is wrong, the
// table is what it was, and the log goes on.
func TestOpen_RotInAnOffsetDoesNotMoveTheProducerTable(t *testing.T) {
	t.Run("no window", func(t *testing.T) { rotInOffsets(t, 12_000, 0) })
	t.Run("window inside a segment", func(t *testing.T) { rotInOffsets(t, 4<<20, 1_200_000) })
}

// rotInOffsets fills a log whose only window, if there is one, is behind the first bytes.
func rotInOffsets(t *testing.T, segmentBytes int64, first int) {
	m := newMem(1)
	o := testOptions(m)
	o.Config.SegmentBytes, o.Config.IndexIntervalBytes = segmentBytes, 1000
	l, err := log.Create(o)
	must(t, err)
	for size := 0; size < first; size += 100_000 {
		appendBatch(t, l, 1, 100_000, 1_700_000_000_000)
	}
	_, err = l.Checkpoint()
	must(t, err)
	window := l.End()
	fill(t, l, 50)
	end, whole := l.End(), l.Producers().EncodeWindow()
	type place struct {
		segment  string
		position int64
	}
	var places []place
	for from := kafka.Offset(0); from < end; {
		r, err := l.Read(from, end, 1, true)
		must(t, err)
		places = append(places, place{r.Source.Name(), r.Position})
		r.Source.Release()
		from = r.End
	}
	must(t, l.Close())
	entries, err := m.ReadDir(testDir)
	must(t, err)
	kept, tested := 0, 0
	for _, e := range entries {
		if strings.HasSuffix(e.Name, ".window") || strings.HasSuffix(e.Name, ".snapshot") {
			if e.Name == log.FileName(window, ".window") {
				kept++
				continue
			}
			must(t, m.Remove(testDir+"/"+e.Name))
		}
	}
	if first > 0 && kept == 0 {
		t.Fatalf("%d windows are left of %v", kept, entries)
	}
	for _, at := range places[max(0, len(places)-52):] {
		for _, field := range []int64{0, 3, 4, 5, 6, 7, 23, 24, 25, 26} { // base offset, last offset delta
			copyOf := m.CrashClone(vfs.CrashOptions{Kind: vfs.CrashKeep})
			must(t, copyOf.FlipBit(at.segment, at.position+field))
			o.FS = copyOf
			l, _, err := log.Open(o, log.Replay{Clean: true})
			if err != nil {
				continue // it has seen it before
			}
			tested++
			if field < 8 && !bytes.Equal(l.Producers().EncodeWindow(), whole) {
				t.Errorf("%v, byte %d: the table is another one: retries would be refused, or stored twice", at, field)
			}
			l.Producers().Encode(l.End()) // as the next segment does; a table that ends later stops the broker
			_ = l.Close()
		}
	}
	if tested < 100 {
		t.Errorf("%d logs opened: this tests little", tested)
	}
}
