package log_test

import (
	"errors"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

// TestScrub_GoesOnBehindARottenSidecar: a segment whose sidecar cannot be used
// cannot be compared, and does not keep the scrub from those after it.
func TestScrub_GoesOnBehindARottenSidecar(t *testing.T) {
	m := newMem(4)
	o := testOptions(m)
	l, err := log.Create(o)
	must(t, err)
	for range 4 {
		appendBatch(t, l, 1, 300<<10, 1000)
		must(t, l.Roll())
	}
	must(t, l.Close())
	sidecar, err := m.Stat(segmentFile(0, ".sidecar"))
	must(t, err)
	must(t, m.FlipBit(segmentFile(0, ".sidecar"), sidecar.Size-6)) // a block's checksum
	must(t, m.FlipBit(segmentFile(2, ".log"), 1000))
	l, _, err = log.Open(o, log.Replay{Clean: true})
	must(t, err)
	defer l.Close()
	from, found := log.ScrubPlace{}, false
	for step := 0; ; step++ {
		next, n, err := l.Scrub(from, 2*logfile.BlockSize)
		if _, rot := errors.AsType[*log.CorruptionError](err); rot {
			found = true
		} else if must(t, err); n == 0 {
			break
		}
		if step > 100 {
			t.Fatalf("the scrub does not come to an end: it is at %+v", next)
		}
		from = next
	}
	if !found {
		t.Error("the rot in a later segment was not found")
	}
}

// TestScrub_ReadsAllOfASegmentWithoutASidecar: its batches verify themselves.
func TestScrub_ReadsAllOfASegmentWithoutASidecar(t *testing.T) {
	m := newMem(4)
	o := testOptions(m)
	o.Config.SegmentBytes = 1 << 30
	l, err := log.Create(o)
	must(t, err)
	defer l.Close()
	for range 30 {
		appendBatch(t, l, 1, 100<<10, 1000)
	}
	must(t, l.Roll())
	_, err = l.Checkpoint()
	must(t, errors.Join(err, m.Remove(segmentFile(0, ".sidecar"))))
	if n := len(scrubAll(t, l)); n != 0 {
		t.Fatalf("rot in %d places of a sound segment", n)
	}
	must(t, m.FlipBit(segmentFile(0, ".log"), 2500<<10))
	if n := len(scrubAll(t, l)); n != 1 {
		t.Errorf("rot in %d places", n)
	}
}

// droppingFS counts the bytes that are taken out of the page cache.
type droppingFS struct {
	vfs.FS
	dropped *int64
}

type droppingFile struct {
	vfs.File
	dropped *int64
}

func (d droppingFS) OpenFile(name string, flag vfs.Flag) (vfs.File, error) {
	f, err := d.FS.OpenFile(name, flag)
	return droppingFile{f, d.dropped}, err
}

func (d droppingFile) DropCache(_, n int64) { *d.dropped += n }

// TestScrub_LeavesThePageCacheAsItWas: what it has brought in goes, and what was there stays.
func TestScrub_LeavesThePageCacheAsItWas(t *testing.T) {
	m, dropped := newMem(4), int64(0)
	o := testOptions(droppingFS{m, &dropped})
	o.Config.SegmentBytes = 10 << 20
	l := mustCreate(t, o)
	for range 80 {
		appendBatch(t, l, 1, 1<<20, 1000)
	}
	_, err := l.Checkpoint()
	must(t, err)
	if scrubAll(t, l); dropped > 0 {
		t.Errorf("%d bytes are dropped that were in memory before", dropped)
	}
	for _, base := range []kafka.Offset{0, 63} { // in the log's history, and in its tail
		file, err := m.Stat(segmentFile(base, ".log"))
		must(t, errors.Join(err, m.Evict(segmentFile(base, ".log"))))
		dropped = 0
		if scrubAll(t, l); dropped != file.Size {
			t.Errorf("segment %d: %d bytes are dropped, and %d were brought in", base, dropped, file.Size)
		}
	}
}
