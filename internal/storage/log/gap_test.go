package log_test

import (
	"bytes"
	"errors"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
	"holdfast/tests/harness/sizetest"
)

// TestGap: records that nobody has any more are given up, whatever their shape. Readers step
// over them, the log opens with them, and what is around them is what it was.
func TestGap(t *testing.T) {
	sizetest.SkipSweep(t)
	for _, bad := range []int{1, 100, 5_000, 400_000} { // bytes
		m := newMem(4)
		o := testOptions(m)
		o.Config.SegmentBytes = 8 << 20
		l, err := log.Create(o)
		must(t, err)
		for n := range 300 {
			appendBatch(t, l, 1+n%3, 3000+n, kafka.Timestamp(1000+n))
		}
		_, big := appendBatch(t, l, 2, 1_500_000, 2000)
		_, after := appendBatch(t, l, 1, 100, 3000)
		all := readAll(t, l, 0)
		at := len(all) - len(after) - len(big) - 50
		must(t, m.Corrupt(segmentFile(0, ".log"), int64(at-bad), bytes.Repeat([]byte{0xa5}, bad+60)))
		if _, err := l.Wound(&log.CorruptionError{File: segmentFile(0, ".log"), Position: int64(at)}); err != nil {
			t.Fatal(err)
		}
		lost := l.Wounds()
		if len(lost) != 1 || lost[0].To != l.End()-1 {
			t.Fatalf("%d bytes: wounds %+v", bad, lost)
		}
		b, err := l.Gap(&lost[0], "", 0)
		must(t, err)
		if err := l.Heal(&lost[0], b); !errors.Is(err, log.ErrOpen) {
			t.Fatalf("in the segment that is being written: %v", err)
		}
		must(t, l.Roll())
		for range 1000 {
			list := l.Wounds()
			if len(list) == 0 {
				break
			}
			b, err := l.Gap(&list[0], "two disks burnt", 0)
			must(t, err)
			must(t, l.Heal(&list[0], b))
		}
		for life := range 3 {
			if w := l.Wounds(); len(w) > 0 {
				t.Fatalf("%d bytes, life %d: wounds %+v", bad, life, w)
			}
			got := readAll(t, l, 0)
			if len(got) != len(all) || !bytes.HasSuffix(got, after) {
				t.Fatalf("%d bytes, life %d: other records are gone, too", bad, life)
			}
			for p := 0; p < len(got); p += headerOf(got[p:]).Size() {
				h := headerOf(got[p:])
				given := h.BaseOffset >= lost[0].From && h.BaseOffset < lost[0].To
				if h.IsGap() != given || !given && !bytes.Equal(got[p:p+h.Size()], all[p:p+h.Size()]) {
					t.Fatalf("%d bytes, life %d: batch [%d, %d), lost %+v", bad, life, h.BaseOffset, h.End(), lost)
				}
			}
			must(t, l.Close())
			if life == 1 { // the table of producers is read from the batches
				must(t, m.Remove(testDir+"/"+log.FileName(l.End(), ".window")))
			}
			l, _ = mustOpen(t, o, log.Replay{Clean: true})
		}
		must(t, l.Close())
		mustCheck(t, m, testDir)
	}
}

// TestGap_TooSmall: there is no room for one in the place of the smallest of records.
func TestGap_TooSmall(t *testing.T) {
	l, err := log.Create(testOptions(newMem(1)))
	must(t, err)
	if _, err := l.Gap(&log.Wound{To: 1, Size: 68}, "", 0); err == nil {
		t.Error("a gap of 68 bytes")
	}
}

// TestGap_ForgetsTheNewestRecord: the record with the largest timestamp is given up. Lookups and the sidecar name the next one.
func TestGap_ForgetsTheNewestRecord(t *testing.T) {
	m := newMem(4)
	l, err := log.Create(testOptions(m))
	must(t, err)
	_, first := appendBatch(t, l, 1, 500, 2000)
	appendBatch(t, l, 1, 500, 3000)
	appendBatch(t, l, 1, 500, 1000)
	readAll(t, l, 0)
	must(t, l.Roll())
	must(t, m.Corrupt(segmentFile(0, ".log"), int64(len(first)+100), []byte{0xa5, 0x5a}))
	_, err = l.Wound(&log.CorruptionError{File: segmentFile(0, ".log"), Position: int64(len(first))})
	must(t, err)
	lost := l.Wounds()[0]
	b, err := l.Gap(&lost, "two disks burnt", 0)
	must(t, err)
	must(t, l.Heal(&lost, b))
	if at, found, err := l.MaxTimestamp(l.End()); err != nil || !found || at.Timestamp != 2000 {
		t.Errorf("the largest timestamp: %+v, found %v, %v", at, found, err)
	}
	must(t, l.Close())
	mustCheck(t, m, testDir)
}
