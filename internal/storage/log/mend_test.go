package log_test

import (
	"bytes"
	"errors"
	"path"
	"reflect"
	"syscall"
	"testing"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
	"holdfast/tests/harness/sizetest"
)

// mendable is a log in closed segments, and what it holds.
func mendable(t *testing.T) (*vfs.Mem, log.Options, []byte) {
	t.Helper()
	m := newMem(4)
	o := testOptions(m)
	o.Config.IndexIntervalBytes = 2000
	l, err := log.Create(o)
	must(t, err)
	for range 3 {
		for n := range 300 {
			appendBatch(t, l, 1+n%3, 100+n, kafka.Timestamp(1000+n))
		}
		must(t, l.Roll())
	}
	all := readAll(t, l, 0)
	must(t, l.Close())
	return m, o, all
}

// behind is the position behind the first n batches.
func behind(all []byte, n int) (at int) {
	for range n {
		at += headerOf(all[at:]).Size()
	}
	return at
}

// copyOf is what another replica answers: whole batches from an offset on, never more
// than maxBytes but one.
func copyOf(t *testing.T, all []byte, from kafka.Offset, maxBytes int) []byte {
	t.Helper()
	begin, at := -1, 0
	for at < len(all) {
		h := headerOf(all[at:])
		if h.End() > from && begin < 0 {
			begin = at
		}
		if begin >= 0 && at > begin && at+h.Size()-begin > maxBytes {
			break
		}
		at += h.Size()
	}
	return all[begin:at]
}

// mend is what a broker does with rot. It returns how many bytes were written.
func mend(t *testing.T, l *log.Log, rot *log.CorruptionError, all []byte, maxBytes int) (mended int64) {
	t.Helper()
	for range 1000 {
		w, err := l.Wound(rot)
		must(t, err)
		if w == nil {
			return mended
		}
		b := copyOf(t, all, w.From, min(int(w.Size), maxBytes))
		must(t, l.Heal(w, b))
		mended += min(w.Size, int64(len(b)))
	}
	t.Fatal("the wound does not close")
	return 0
}

// scrubAll goes over the whole log, and returns the rot that it finds.
func scrubAll(t *testing.T, l *log.Log) (found []*log.CorruptionError) {
	t.Helper()
	for from := (log.ScrubPlace{}); ; {
		next, n, err := l.Scrub(from, 1<<20)
		if rot, ok := errors.AsType[*log.CorruptionError](err); ok {
			found = append(found, rot)
		} else if must(t, err); n == 0 {
			return found
		}
		from = next
	}
}

// TestHeal_AnyWrongByte: wherever a byte is wrong in a closed segment, what another
// replica has there makes it good, and little of it is needed.
func TestHeal_AnyWrongByte(t *testing.T) {
	m, o, all := mendable(t)
	info, err := m.Stat(segmentFile(0, ".log"))
	must(t, err)
	batch := int64(headerOf(all).Size())
	places := []int64{batch - 1, batch, info.Size - 1, info.Size / 2}
	for i := range int64(64) { // every byte of a header
		places = append(places, i, batch+i)
	}
	for i := int64(0); i < info.Size; i += 3001 {
		places = append(places, i)
	}
	for _, at := range places {
		must(t, m.FlipBit(segmentFile(0, ".log"), at))
		l, _, err := log.Open(o, log.Replay{Clean: true})
		must(t, err)
		rot := scrubAll(t, l)
		if len(rot) != 1 {
			t.Fatalf("byte %d: rot found: %v", at, rot)
		}
		if n := mend(t, l, rot[0], all, 1<<20); n == 0 || n > 8000 {
			t.Errorf("byte %d: %d bytes written", at, n)
		}
		if rot := scrubAll(t, l); len(rot) != 0 {
			t.Fatalf("byte %d: after it was mended: %v", at, rot)
		}
		if got := readAll(t, l, 0); !bytes.Equal(got, all) {
			t.Fatalf("byte %d: the log holds something else now", at)
		}
		must(t, l.Close())
		must(t, m.Evict(segmentFile(0, ".log"))) // it is on the disk
	}
	mustCheck(t, m, testDir)
}

// TestHeal_ManyWrongBytes: a stretch of which nothing is left, its index too, in pieces.
func TestHeal_ManyWrongBytes(t *testing.T) {
	m, o, all := mendable(t)
	must(t, m.Corrupt(segmentFile(0, ".log"), 20_000, make([]byte, 40_000)))
	must(t, m.FlipBit(segmentFile(0, ".index"), 9))
	l, _, err := log.Open(o, log.Replay{Clean: true})
	must(t, err)
	rot := scrubAll(t, l)
	if len(rot) != 1 {
		t.Fatalf("rot found: %v", rot)
	}
	if n := mend(t, l, rot[0], all, 5000); n < 40_000 {
		t.Errorf("%d bytes written", n)
	}
	if got := readAll(t, l, 0); !bytes.Equal(got, all) || len(scrubAll(t, l)) != 0 {
		t.Error("the log holds something else now")
	}
	must(t, l.Close())
}

// TestHeal_Crash: whenever the power goes, the log is as it was or better, and can be
// mended again.
func TestHeal_Crash(t *testing.T) {
	for seed := range sizetest.Pick[uint64](12, 40) {
		m, o, all := mendable(t)
		must(t, m.Corrupt(segmentFile(0, ".log"), 20_000, make([]byte, 10_000)))
		l, _, err := log.Open(o, log.Replay{Clean: true})
		must(t, err)
		w, err := l.Wound(scrubAll(t, l)[0])
		must(t, err)
		m.CrashAfter(int(seed % 4))
		if err := l.Heal(w, copyOf(t, all, w.From, int(w.Size))); err == nil && m.Crashed() {
			t.Fatalf("seed %d: mended without power", seed)
		}
		m = m.Crash(seed)
		o.FS = m
		l, _, err = log.Open(o, log.Replay{})
		must(t, err)
		for _, rot := range scrubAll(t, l) {
			mend(t, l, rot, all, 1<<20)
		}
		if got := readAll(t, l, 0); !bytes.Equal(got, all) {
			t.Fatalf("seed %d: the log holds something else now", seed)
		}
		must(t, l.Close())
	}
}

// TestHeal_BadSector: bytes that cannot be read at all are rot as well.
func TestHeal_BadSector(t *testing.T) {
	m, o, all := mendable(t)
	l, _, err := log.Open(o, log.Replay{Clean: true})
	must(t, err)
	heal := m.Inject(vfs.Fault{Op: vfs.OpRead, Path: "*00000.log", From: 8192, To: 12288, Err: syscall.EIO})
	rot := scrubAll(t, l)
	if len(rot) != 1 {
		t.Fatalf("rot found: %v", rot)
	}
	w, err := l.Wound(rot[0])
	must(t, err)
	if w == nil || w.Position > 8192 || w.Position+w.Size < 12288 {
		t.Fatalf("wound %+v", w)
	}
	heal() // as writing does
	must(t, l.Heal(w, copyOf(t, all, w.From, int(w.Size))))
	if rot := scrubAll(t, l); len(rot) != 0 {
		t.Errorf("after it was mended: %v", rot)
	}
	must(t, l.Close())
}

// TestOpen_BadSector: a log whose producers have to be read from it again opens in spite of
// bytes that cannot be read, and is mended like any.
func TestOpen_BadSector(t *testing.T) {
	m, o, all := mendable(t)
	entries, err := m.ReadDir(o.Dir)
	must(t, err)
	for _, e := range entries {
		if path.Ext(e.Name) == ".window" {
			must(t, m.Remove(path.Join(o.Dir, e.Name)))
		}
	}
	for _, at := range []int64{0, 9000, 20_000} {
		must(t, m.Spoil(segmentFile(0, ".log"), at))
	}
	l, _, err := log.Open(o, log.Replay{Clean: true})
	must(t, err)
	for range 3 {
		for _, rot := range scrubAll(t, l) {
			mend(t, l, rot, all, 1<<20)
		}
	}
	if got := readAll(t, l, 0); !bytes.Equal(got, all) {
		t.Error("the log holds something else now")
	}
	must(t, l.Close())
}

// TestHeal_Refusals: what is not exactly what belongs there is not written.
func TestHeal_Refusals(t *testing.T) {
	m, o, all := mendable(t)
	must(t, m.FlipBit(segmentFile(0, ".log"), 30_000))
	l, _, err := log.Open(o, log.Replay{Clean: true})
	must(t, err)
	defer l.Close()
	rot := scrubAll(t, l)[0]
	w, err := l.Wound(rot)
	must(t, err)
	right := copyOf(t, all, w.From, int(w.Size))
	h := headerOf(right)
	damaged := bytes.Clone(right)
	damaged[100] ^= 1
	for name, b := range map[string][]byte{
		"nothing": nil, "a part of a batch": right[:h.Size()-1], "damaged": damaged,
		"the next batch": copyOf(t, all, h.End(), 5000), "an older batch": copyOf(t, all, w.From-1, 5000),
		"another epoch": batchOf(w.From, 3, int(h.Count), 7, 1, nil), "beyond the wound": batchOf(w.From, 0, int(w.To-w.From)+1, 1, 1, nil),
		"other bytes to the end": batchOf(w.From, 0, int(w.To-w.From), 1, 1, nil),
	} {
		if err := l.Heal(w, b); err == nil {
			t.Errorf("%s is taken", name)
		}
	}
	if left, err := l.Wound(rot); err != nil || left == nil || !reflect.DeepEqual(left, w) {
		t.Errorf("wound %+v, was %+v: %v", left, w, err)
	}
}

// TestAdmit_ACompactedCopyFillsTheWoundAndIsInherited: a log that is later cut below Used would lack old and new values alike.
func TestAdmit_ACompactedCopyFillsTheWoundAndIsInherited(t *testing.T) {
	m, o, all := mendable(t)
	must(t, m.FlipBit(segmentFile(0, ".log"), 30_000))
	l, _, err := log.Open(o, log.Replay{Clean: true})
	must(t, err)
	defer l.Close()
	w, err := l.Wound(scrubAll(t, l)[0])
	must(t, err)
	right, donor := copyOf(t, all, w.From, int(w.Size)), compaction.PeerState{SupersedeEnd: w.To + 5}
	must(t, l.Admit(w, right[:1], compaction.PeerState{SupersedeEnd: w.From}))
	if err := l.Admit(w, right[:1], donor); !errors.Is(err, logfile.ErrContent) || l.CompactionState().SupersedeEnd != 0 {
		t.Errorf("a part: %v, and Used is %d", err, l.CompactionState().SupersedeEnd)
	}
	if err := l.Admit(w, right, donor); err != nil || l.CompactionState().SupersedeEnd != donor.SupersedeEnd {
		t.Errorf("the whole: %v, and Used is %d", err, l.CompactionState().SupersedeEnd)
	}
}

// TestHeal_OpenSegment: what another process wrote into the segment that is still open has
// no checksums but the batches' own, and goes on to where this process began.
func TestHeal_OpenSegment(t *testing.T) {
	for _, at := range []int64{10, 100, 20_000, -1} {
		m := newMem(4)
		o := testOptions(m)
		l, err := log.Create(o)
		must(t, err)
		for n := range 300 {
			appendBatch(t, l, 1+n%3, 100+n, kafka.Timestamp(1000+n))
		}
		must(t, l.Close())
		info, err := m.Stat(segmentFile(0, ".log"))
		must(t, err)
		if at < 0 {
			at += info.Size
		}
		must(t, m.FlipBit(segmentFile(0, ".log"), at))
		l, _ = mustOpen(t, o, log.Replay{Clean: true})
		for range 50 {
			appendBatch(t, l, 1, 100, 2000)
		}
		var rot *log.CorruptionError
		for from := kafka.Offset(0); from < l.End() && rot == nil; {
			r, err := l.Read(from, l.End(), 1<<10, true)
			if rot, _ = errors.AsType[*log.CorruptionError](err); rot == nil {
				must(t, err)
				r.Source.Release()
				from = r.End
			}
		}
		if rot == nil {
			t.Fatalf("byte %d: no rot is found", at)
		}
		w, err := l.Wound(rot)
		must(t, err)
		if w == nil || w.Position+w.Size > info.Size {
			t.Fatalf("byte %d: wound %+v in %d bytes", at, w, info.Size)
		}
		must(t, m.FlipBit(segmentFile(0, ".log"), at))
		right, err := vfs.ReadFile(m, segmentFile(0, ".log"), 1<<30)
		must(t, err)
		right = right[:l.Size()]
		must(t, m.FlipBit(segmentFile(0, ".log"), at))
		if n := mend(t, l, rot, right, 1<<20); n == 0 {
			t.Errorf("byte %d: nothing was written", at)
		}
		if !bytes.Equal(readAll(t, l, 0), right) {
			t.Errorf("byte %d: the log holds something else now", at)
		}
	}
}

// rotOf reads at an offset, and returns what is wrong there.
func rotOf(t *testing.T, l *log.Log, at kafka.Offset) *log.CorruptionError {
	t.Helper()
	r, err := l.Read(at, l.End(), 1, true)
	rot, ok := errors.AsType[*log.CorruptionError](err)
	if !ok {
		must(t, err)
		r.Source.Release()
	}
	return rot
}

// TestHeal_AWrongLength: it leads a reader that begins behind it to a place where nothing is
// wrong. What is wrong is found all the same.
func TestHeal_AWrongLength(t *testing.T) {
	m, o, all := mendable(t)
	o.Config.IndexIntervalBytes = 200_000
	must(t, m.Remove(segmentFile(0, ".index")))
	l, _, err := log.Open(o, log.Replay{Clean: true})
	must(t, err)
	at, n := 0, 0
	for ; n < 200; n++ {
		at += headerOf(all[at:]).Size()
	}
	before, reads := headerOf(all[at:]), headerOf(all[at+headerOf(all[at:]).Size():])
	must(t, m.FlipBit(segmentFile(0, ".log"), int64(at)+9)) // the length, by 64 KiB
	if rot := rotOf(t, l, reads.BaseOffset); rot != nil || len(l.Wounds()) != 1 {
		t.Fatalf("a reader of the intact batch behind it gets %v, and has found the wounds %v", rot, l.Wounds())
	}
	rot := rotOf(t, l, before.BaseOffset)
	if rot == nil {
		t.Fatal("no rot is found")
	}
	t.Logf("batch [%d, %d) at %d is wrong: %v", before.BaseOffset, before.End(), at, rot)
	if n := mend(t, l, rot, all, 1<<20); n == 0 {
		t.Error("nothing was written")
	}
	if got := readAll(t, l, 0); !bytes.Equal(got, all) {
		t.Error("the log holds something else now")
	}
	must(t, l.Close())
}

// TestHeal_NotKept: after a write that failed, what is read there may never reach the disk.
// It is written again.
func TestHeal_NotKept(t *testing.T) {
	for _, failure := range []error{syscall.EIO, syscall.ENOSPC} {
		m, o, all := mendable(t)
		must(t, m.FlipBit(segmentFile(0, ".log"), 30_000))
		l, _, err := log.Open(o, log.Replay{Clean: true})
		must(t, err)
		rot := scrubAll(t, l)[0]
		w, err := l.Wound(rot)
		must(t, err)
		works := m.Inject(vfs.Fault{Op: vfs.OpSync, Path: "*00000.log", Err: failure})
		b := copyOf(t, all, w.From, int(w.Size))
		if err := l.Heal(w, b); !errors.Is(err, failure) {
			t.Fatalf("%v: healed: %v", failure, err)
		}
		works()
		if again, err := l.Wound(rot); err != nil || again == nil || !reflect.DeepEqual(again, w) {
			t.Errorf("%v: then %+v, %v", failure, again, err)
		}
		err = l.Heal(w, b)
		if stopped := errors.Is(err, log.ErrOffline); stopped != (failure == syscall.EIO) || err != nil && !stopped {
			t.Errorf("%v: the next time: %v", failure, err)
		}
		if err == nil {
			must(t, l.Close())
			must(t, m.Evict(segmentFile(0, ".log")))
			l, _ = mustOpen(t, o, log.Replay{Clean: true})
			if got := readAll(t, l, 0); !bytes.Equal(got, all) {
				t.Errorf("%v: the disk holds something else", failure)
			}
		}
	}
}

// TestWound_InWhatIsBeingWritten: it is mended like any, while the log goes on.
func TestWound_InWhatIsBeingWritten(t *testing.T) {
	m := newMem(4)
	o := testOptions(m)
	o.Config.Journaled = true
	l, err := log.Create(o)
	must(t, err)
	for n := range 300 {
		appendBatch(t, l, 1+n%3, 100+n, kafka.Timestamp(1000+n))
	}
	all := readAll(t, l, 0)
	for _, at := range []int64{30_000, 30_008, 30_100, int64(len(all)) - 1} { // wherever in a batch
		must(t, m.FlipBit(segmentFile(0, ".log"), at))
		_, more := appendBatch(t, l, 1, 100, 2000)
		rot := &log.CorruptionError{File: segmentFile(0, ".log"), Position: at}
		w, err := l.Wound(rot)
		must(t, err)
		if w == nil || w.Size > 2000 {
			t.Fatalf("byte %d: wound %+v", at, w)
		}
		all = append(all, more...)
		if n := mend(t, l, rot, all, 1<<20); n == 0 {
			t.Error("nothing was written")
		}
		if got := readAll(t, l, 0); !bytes.Equal(got, all) {
			t.Error("the log holds something else now")
		}
	}
	must(t, l.Close())
	must(t, m.Evict(segmentFile(0, ".log")))
	l, _ = mustOpen(t, o, log.Replay{Clean: true})
	if got := readAll(t, l, 0); !bytes.Equal(got, all) {
		t.Error("the disk holds something else")
	}
	must(t, l.Close())
}

// TestWound_CutAway: nothing is wrong with bytes that are gone.
func TestWound_CutAway(t *testing.T) {
	_, o, _ := mendable(t)
	l, _, err := log.Open(o, log.Replay{Clean: true})
	must(t, err)
	must(t, l.TruncateSuffix(20))
	if w, err := l.Wound(&log.CorruptionError{File: segmentFile(0, ".log"), Position: 70_000}); w != nil || err != nil {
		t.Errorf("%+v, %v", w, err)
	}
	must(t, l.Close())
}

// TestWound_BelowTheLogStart: nobody may have what belongs there. It costs none of the records
// that are left, though their bytes share a checksum with it and a reader's way leads over it.
func TestWound_BelowTheLogStart(t *testing.T) {
	m, o, all := mendable(t)
	at := behind(all, 5)
	bad := headerOf(all[at:])
	rest := all[at+bad.Size():]
	for _, byteAt := range []int64{0, 7, 9, 11, 15, 16, 17, 22, 26, 60, 61, int64(bad.Size()) - 1} {
		m, o := m.Crash(1), o
		o.FS = m
		must(t, m.FlipBit(segmentFile(0, ".log"), int64(at)+byteAt))
		l, _, err := log.Open(o, log.Replay{Clean: true})
		must(t, err)
		must(t, l.SetStart(bad.End()))
		for life := range 2 {
			found := scrubAll(t, l)
			for rot := rotOf(t, l, bad.End()); rot != nil && len(found) < 10; rot = rotOf(t, l, bad.End()) {
				found = append(found, rot)
				if w, err := l.Wound(rot); w != nil || err != nil {
					t.Fatalf("byte %d, life %d: %+v, %v", byteAt, life, w, err)
				}
			}
			for _, rot := range found {
				if w, err := l.Wound(rot); w != nil || err != nil {
					t.Fatalf("byte %d, life %d: %+v, %v", byteAt, life, w, err)
				}
			}
			if got := readAll(t, l, bad.End()); !bytes.Equal(got, rest) {
				t.Fatalf("byte %d, life %d: %d bytes are read, want %d", byteAt, life, len(got), len(rest))
			}
			if found := scrubAll(t, l); len(found) != 0 {
				t.Fatalf("byte %d, life %d: %v", byteAt, life, found)
			}
			must(t, l.Close())
			l, _, err = log.Open(o, log.Replay{Clean: true})
			must(t, err)
		}
		must(t, l.Close())
	}
}

// TestWound_OverTheLogStart: a copy from the log start on is enough where wrong bytes begin in
// deleted records.
func TestWound_OverTheLogStart(t *testing.T) {
	m, o, all := mendable(t)
	at := behind(all, 5)
	must(t, m.Corrupt(segmentFile(0, ".log"), int64(at)-50, bytes.Repeat([]byte{0xff}, 100)))
	l, _, err := log.Open(o, log.Replay{Clean: true})
	must(t, err)
	start := headerOf(all[at:]).BaseOffset
	must(t, l.SetStart(start))
	rot := rotOf(t, l, start)
	w, err := l.Wound(rot)
	must(t, err)
	if w == nil || !w.Deleted || w.From != start {
		t.Fatalf("%+v", w)
	}
	mend(t, l, rot, all, 1<<20)
	if got := readAll(t, l, start); !bytes.Equal(got, all[at:]) {
		t.Errorf("%d bytes are read, want %d", len(got), len(all)-at)
	}
	must(t, l.Close())
}

// deletedRot is a log with a wrong byte in a deleted record, that has been looked at, and the
// position of the first one that is left. It is closed segments only, or one that is being
// written by another process than the one that wrote the rot.
func deletedRot(t *testing.T, closed bool) (m *vfs.Mem, o log.Options, l *log.Log, all []byte, live int) {
	t.Helper()
	m, o, all = mendable(t)
	if !closed {
		m = newMem(4)
		o = testOptions(m)
		l, err := log.Create(o)
		must(t, err)
		for n := range 300 {
			appendBatch(t, l, 1+n%3, 100+n, kafka.Timestamp(1000+n))
		}
		all = readAll(t, l, 0)
		must(t, l.Close())
	}
	at := behind(all, 5)
	must(t, m.FlipBit(segmentFile(0, ".log"), int64(at)+70))
	l, _, err := log.Open(o, log.Replay{Clean: true})
	must(t, err)
	must(t, l.SetStart(headerOf(all[at:]).End()))
	must(t, l.Roll())
	_, err = l.Checkpoint()
	must(t, err)
	found := scrubAll(t, l)
	for _, rot := range found {
		if w, err := l.Wound(rot); w != nil || err != nil {
			t.Fatalf("%+v, %v", w, err)
		}
	}
	if len(found) == 0 {
		t.Fatal("nothing was found")
	}
	return m, o, l, all, at + headerOf(all[at:]).Size()
}

// TestWound_RotBesideDeletedRot: what is let pass in deleted records is not let pass in those
// that share a checksum with them.
func TestWound_RotBesideDeletedRot(t *testing.T) {
	m, _, l, all, live := deletedRot(t, true)
	live += behind(all[live:], 20)
	must(t, m.FlipBit(segmentFile(0, ".log"), int64(live)+70))
	if len(scrubAll(t, l)) != 1 || rotOf(t, l, headerOf(all[live:]).BaseOffset) == nil {
		t.Error("wrong bytes are served, or not found")
	}
	must(t, l.Close())
}

// TestWound_DeletedRotAndTheNextStart: rot in deleted records does not keep a log from opening.
func TestWound_DeletedRotAndTheNextStart(t *testing.T) {
	_, o, l, all, live := deletedRot(t, false)
	appendBatch(t, l, 1, 100, 2000)
	for range 3 {
		must(t, l.Close())
		var err error
		l, _, err = log.Open(o, log.Replay{Clean: true})
		must(t, err)
		first := headerOf(all[live:]).BaseOffset
		if rot := rotOf(t, l, first); rot != nil { // found anew in every life
			if w, err := l.Wound(rot); w != nil || err != nil {
				t.Fatalf("%+v, %v", w, err)
			}
		}
		if got := readAll(t, l, first); !bytes.HasPrefix(got, all[live:]) {
			t.Fatalf("%d bytes are read", len(got))
		}
	}
	must(t, l.Close())
}

// TestWound_TakesNoLongerThanReading: two wounds without an index between them have all
// batches looked at, each a few times.
func TestWound_TakesNoLongerThanReading(t *testing.T) {
	m := newMem(4)
	o := testOptions(m)
	o.Config.SegmentBytes = 1 << 30
	o.Config.IndexIntervalBytes = 1 << 30
	l, err := log.Create(o)
	must(t, err)
	for i := range 10_000 {
		appendBatch(t, l, 1, 100, kafka.Timestamp(1000+i))
	}
	must(t, l.Roll())
	size := int64(len(readAll(t, l, 0)))
	must(t, l.Close())
	must(t, m.FlipBit(segmentFile(0, ".log"), 8)) // the length, so the next batch has to be searched for
	must(t, m.FlipBit(segmentFile(0, ".log"), size-30))
	l, _, err = log.Open(o, log.Replay{Clean: true})
	must(t, err)
	rot := scrubAll(t, l)[0]
	var w *log.Wound
	if took := sizetest.CPUTime(t, func() { w, err = l.Wound(rot) }); err != nil || w == nil || took > 5*time.Second { // 20 ms
		t.Errorf("%+v, %v after %v", w, err, took)
	}
	must(t, l.Close())
}

// TestSeal_RotAndTheNextStart: one wrong byte in a segment that another process began does not
// keep the log from opening when the segment has been closed; it is found and mended.
func TestSeal_RotAndTheNextStart(t *testing.T) {
	for what, start := range map[string]kafka.Offset{"live": 0, "deleted": 300} {
		t.Run(what, func(t *testing.T) {
			m := newMem(4)
			o := testOptions(m)
			l, err := log.Create(o)
			must(t, err)
			for n := range 300 {
				appendBatch(t, l, 1+n%3, 100+n, kafka.Timestamp(1000+n))
			}
			all := readAll(t, l, 0)
			must(t, l.Close())
			must(t, m.FlipBit(segmentFile(0, ".log"), 30_000))
			l, _, err = log.Open(o, log.Replay{Clean: true})
			must(t, err)
			must(t, l.SetStart(start))
			must(t, l.Roll())
			appendBatch(t, l, 1, 100, 5000)
			must(t, l.Close())
			l, _, err = log.Open(o, log.Replay{Clean: true})
			must(t, err)
			found := scrubAll(t, l)
			for _, rot := range found {
				mend(t, l, rot, all, 1<<20)
			}
			if got := readAll(t, l, start); len(found) == 0 || !bytes.HasPrefix(got, copyOf(t, all, start, len(all))) {
				t.Errorf("found %v, %d bytes are read", found, len(got))
			}
			must(t, l.Close())
		})
	}
}

// TestHeal_AnIndexOfWrongHeaders: an index that was made anew while a base offset was wrong does
// not outlive it.
func TestHeal_AnIndexOfWrongHeaders(t *testing.T) {
	_, _, all := mendable(t)
	for at := 0; headerOf(all[at:]).BaseOffset < 600; at += headerOf(all[at:]).Size() {
		h := headerOf(all[at:])
		if h.BaseOffset < 256 || h.BaseOffset&256 == 0 || h.BaseOffset%5 > 0 {
			continue
		}
		m, o, _ := mendable(t)
		must(t, m.Remove(segmentFile(0, ".index")))
		must(t, m.Corrupt(segmentFile(0, ".log"), int64(at)+6, []byte{byte(h.BaseOffset>>8) &^ 1}))
		l, _, err := log.Open(o, log.Replay{Clean: true})
		must(t, err)
		for _, rot := range scrubAll(t, l) {
			rotOf(t, l, 10)
			mend(t, l, rot, all, 1<<20)
		}
		for from := kafka.Offset(0); from < 600; from += 3 {
			r, err := l.Read(from, l.End(), 1, true)
			must(t, err)
			if r.Base > from {
				t.Fatalf("with %d mended, a reader at %d gets [%d, %d)", h.BaseOffset, from, r.Base, r.End)
			}
			r.Source.Release()
		}
		must(t, l.Close())
	}
}

// TestRead_ABaseOffsetBehindDeletedRot: nothing before it vouches for the first batch that is
// left, and readers do not go past its records.
func TestRead_ABaseOffsetBehindDeletedRot(t *testing.T) {
	m, _, l, all, live := deletedRot(t, true)
	h := headerOf(all[live:])
	must(t, m.Corrupt(segmentFile(0, ".log"), int64(live)+7, []byte{0}))
	rot := rotOf(t, l, h.BaseOffset)
	if rot == nil {
		t.Fatal("another batch is served")
	}
	mend(t, l, rot, all, 1<<20)
	if rot := rotOf(t, l, h.BaseOffset); rot != nil {
		t.Errorf("not mended: %v", rot)
	}
	must(t, l.Close())
}

// TestTruncateSuffix_BehindABadHeader: a cut looks for the largest timestamp, and steps over rot
// on the way.
func TestTruncateSuffix_BehindABadHeader(t *testing.T) {
	m := newMem(4)
	o := testOptions(m)
	l, err := log.Create(o)
	must(t, err)
	for range 300 {
		appendBatch(t, l, 1, 300, 1000)
	}
	size := int64(headerOf(readAll(t, l, 0)).Size())
	must(t, l.Close())
	must(t, m.FlipBit(segmentFile(0, ".log"), 100*size+16))
	l, _, err = log.Open(o, log.Replay{Clean: true})
	must(t, err)
	must(t, l.TruncateSuffix(290))
	must(t, l.Close())
	l, _, err = log.Open(o, log.Replay{Clean: true})
	must(t, err)
	must(t, l.Close())
}
