package log_test

import (
	"bytes"
	"errors"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/journal"
	"holdfast/internal/storage/logfile"
	"syscall"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
	"holdfast/tests/harness/sizetest"
)

// tryRead reads the log from its start and returns the first error.
func tryRead(l *log.Log) error {
	for from := l.Start(); from < l.End(); {
		r, err := l.Read(from, l.End(), 3000, true)
		if err != nil {
			return err
		}
		r.Source.Release()
		from = r.End
	}
	return nil
}

// inherited is a log whose active segment lies below the recovery point: nothing
// of it is read when it is opened.
func inherited(t *testing.T, batches int) (*vfs.Mem, log.Options, []log.Span) {
	m := newMem(3)
	o := testOptions(m)
	l, err := log.Create(o)
	must(t, err)
	var spans []log.Span
	for i := range batches {
		span, _ := appendBatch(t, l, 1+i%3, 700+i%5*900, 1000)
		spans = append(spans, span)
	}
	must(t, l.Close())
	return m, o, spans
}

// Any single bit of the open segment that turned since the last checkpoint is
// noticed by the first read, and never served.
func TestRead_FindsRotBelowTheRecoveryPointOfTheOpenSegment(t *testing.T) {
	m, o, spans := inherited(t, 60)
	first, middle, last := spans[0], spans[len(spans)/2], spans[len(spans)-1]
	for _, span := range []log.Span{first, middle, last} {
		for bit := int64(0); bit < 8*(record.HeaderSize+4); bit++ {
			rotten := m.CrashClone(vfs.CrashOptions{Kind: vfs.CrashKeep})
			o := o
			o.FS = rotten
			at := span.Position + bit/8
			whole, err := vfs.ReadFile(rotten, span.Segment.Name(), 1<<20)
			must(t, err)
			must(t, rotten.Corrupt(span.Segment.Name(), at, []byte{whole[at] ^ 1<<(bit%8)}))
			l, report, err := log.Open(o, log.Replay{Clean: true})
			must(t, err)
			if report.Scanned > 0 {
				t.Fatalf("the opening read %d bytes: this tests nothing", report.Scanned)
			}
			err = tryRead(l)
			if _, rot := errors.AsType[*log.CorruptionError](err); !rot {
				t.Errorf("bit %d of the batch at %d: %v", bit, span.Position, err)
			}
			if _, again := errors.AsType[*log.CorruptionError](tryRead(l)); !again {
				t.Errorf("bit %d of the batch at %d: served the second time", bit, span.Position)
			}
			l.Discard()
		}
	}
}

// Reading what is right is no error, from wherever it begins, also after a cut
// and after appends that follow the inherited bytes.
func TestRead_InheritedBytesThatAreRight(t *testing.T) {
	_, o, spans := inherited(t, 200)
	for _, cut := range []int{200, 150, 3} {
		l, _, err := log.Open(o, log.Replay{Clean: true})
		must(t, err)
		if cut < len(spans) {
			must(t, l.TruncateSuffix(spans[cut].Base))
		}
		for range 5 {
			appendBatch(t, l, 2, 1000, 2000)
		}
		for i := range min(cut, len(spans)) {
			r, err := l.Read(spans[min(cut, len(spans))-1-i].Base, l.End(), 1, true)
			must(t, err)
			r.Source.Release()
		}
		must(t, tryRead(l))
		must(t, l.Close())
		mustCheck(t, o.FS, o.Dir)
	}
}

// The checksum of a span is that of its bytes, however it was come by.
func TestAppend_ChecksumOfTheSpan(t *testing.T) {
	o := testOptions(newMem(1))
	l := mustCreate(t, o)
	for _, sizes := range [][]int{{10}, {70_000}, {66_000, 20, 80_000}, {300, 400}, {30, 200_000, 100_000}} {
		var data []byte
		var headers []record.Header
		base := l.End()
		for _, size := range sizes {
			b := batchOf(base, 0, 1, size, 1000, nil)
			data, headers = append(data, b...), append(headers, headerOf(b))
			base++
		}
		span, err := l.Append(data, headers, 1000)
		must(t, err)
		if want := dataEntry(span, data).Checksum; span.Checksum != want {
			t.Errorf("%v: %08x, want %08x", sizes, span.Checksum, want)
		}
	}
}

// TestRead_EpochsThatAFullDiskDidNotTake: the disk was full when the log was
// recovered, so that its note is newer than the file of its leader epochs. The
// batches of the epoch that the file lacks are right.
func TestRead_EpochsThatAFullDiskDidNotTake(t *testing.T) {
	m := newMem(5)
	o := testOptions(m)
	l, err := log.Create(o)
	must(t, err)
	var entries []journal.Entry
	for epoch := range kafka.LeaderEpoch(2) {
		l.AssignEpoch(epoch)
		for range 3 {
			data := batchOf(l.End(), epoch, 1, 500, 1000, nil)
			span, err := l.Append(data, headersOf(data), 1000)
			must(t, err)
			if epoch > 0 {
				entries = append(entries, dataEntry(span, data))
			}
		}
		if epoch == 0 {
			_, err = l.Checkpoint()
			must(t, err)
		}
	}
	m = m.Kill()
	o.FS = m
	heal := m.Inject(vfs.Fault{Op: vfs.OpCreate | vfs.OpWrite, Path: "leader-epoch-checkpoint*", Err: syscall.ENOSPC})
	l, _, err = log.Open(o, log.Replay{Entries: entries})
	must(t, err)
	must(t, tryRead(l))
	heal()
	m = m.Kill()
	o.FS = m
	l, report, err := log.Open(o, log.Replay{})
	must(t, err)
	if report.End != 6 || report.RecoveryPoint != 6 {
		t.Fatalf("%+v", report)
	}
	if err := tryRead(l); err != nil {
		t.Error(err)
	}
	if epoch, end := l.EpochEnd(0); epoch != 0 || end != 3 {
		t.Errorf("EpochEnd(0) = %d, %d", epoch, end)
	}
}

// A bit that turned costs the batch or the block that it is in. Whatever is served
// around it is what was written, to the byte: in the open segment, where batches
// vouch for themselves, and in closed ones, which have sidecars.
func TestRead_ServesWhatIsRightAroundRot(t *testing.T) {
	for name, segmentBytes := range map[string]int64{"open segment": 1 << 30, "closed segments": 400 << 10} {
		t.Run(name, func(t *testing.T) {
			m := newMem(3)
			o := testOptions(m)
			o.Config.SegmentBytes = segmentBytes
			l := mustCreate(t, o)
			const batches = 400
			spans, stored := make([]log.Span, batches), make([][]byte, batches)
			for i := range spans {
				spans[i], stored[i] = appendBatch(t, l, 1, 700+i%5*900, 1000)
			}
			must(t, l.Close())
			for _, bad := range []int{0, 1, 77, 200, batches - 2, batches - 1} {
				for _, at := range []int64{0, 7, 10, 17, 70} { // offset (high and low), size, checksum, a record
					o := o
					copyOf := m.CrashClone(vfs.CrashOptions{Kind: vfs.CrashKeep})
					o.FS = copyOf
					must(t, copyOf.FlipBit(spans[bad].Segment.Name(), spans[bad].Position+at))
					l, _, err := log.Open(o, log.Replay{Clean: true})
					must(t, err)
					unserved := 0
					for i := 0; i < batches; {
						r, err := l.Read(spans[i].Base, l.End(), 100_000, true)
						if _, rot := errors.AsType[*log.CorruptionError](err); rot {
							unserved += len(stored[i])
							i++
							continue
						}
						must(t, err)
						got := make([]byte, r.Length)
						_, err = r.Source.ReadAt(got, r.Position)
						must(t, err)
						r.Source.Release()
						for len(got) > 0 {
							if n := len(stored[i]); len(got) < n || !bytes.Equal(got[:n], stored[i]) {
								t.Fatalf("byte %d of batch %d: batch %d is served as something else", at, bad, i)
							}
							got, i = got[len(stored[i]):], i+1
						}
					}
					if unserved < len(stored[bad]) || unserved > 2*logfile.BlockSize {
						t.Errorf("byte %d of batch %d: %d bytes are not served", at, bad, unserved)
					}
					l.Discard()
				}
			}
		})
	}
}

// A rotten header names a wrong end: whoever stands there must still get the records
// that are there, also after somebody has tried to read the rotten batch.
func TestRead_RotLeadsNobodyAstray(t *testing.T) {
	const batches, each = 12, 100
	for name, segmentBytes := range map[string]int64{"open segment": 1 << 30, "closed segments": 400 << 10} {
		t.Run(name, func(t *testing.T) {
			m := newMem(3)
			o := testOptions(m)
			o.Config.SegmentBytes = segmentBytes
			l := mustCreate(t, o)
			spans, stored := make([]log.Span, batches), make([][]byte, batches)
			for i := range spans {
				spans[i], stored[i] = appendBatch(t, l, each, 750, 1000)
			}
			must(t, l.Close())
			stride := sizetest.Pick(4, 1) // other bits in each batch
			for bad := range batches - 1 {
				for _, at := range []int64{6, 7, 25, 26} { // offset, last offset delta
					for bit := bad % stride; bit < 8; bit += stride {
						copyOf := m.CrashClone(vfs.CrashOptions{Kind: vfs.CrashKeep})
						o := o
						o.FS = copyOf
						name := log.FileName(spans[bad].Segment.Base(), ".log")
						b := stored[bad][at]
						overwrite(t, copyOf, o.Dir+"/"+name, spans[bad].Position+at, b^1<<bit)
						l, _, err := log.Open(o, log.Replay{Clean: true})
						if _, rot := errors.AsType[*log.CorruptionError](err); rot {
							continue
						}
						must(t, err)
						for range 2 { // what the first attempt remembers
							if r, err := l.Read(spans[bad].Base, l.End(), 1, true); err == nil {
								t.Fatalf("the rotten batch %d is served as [%d, %d)", bad, r.Base, r.End)
							}
						}
						for from := kafka.Offset(0); from < l.End(); from += 7 {
							r, err := l.Read(from, l.End(), 1, true)
							if err != nil {
								continue
							}
							r.Source.Release()
							if want := spans[from/each]; r.Base != want.Base || r.Position != want.Position {
								t.Fatalf("byte %d bit %d of batch %d: a reader at %d gets [%d, %d) at %d", at, bit, bad, from, r.Base, r.End, r.Position)
							}
						}
						l.Discard()
					}
				}
			}
		})
	}
}

// overwrite replaces one byte of a file.
func overwrite(t *testing.T, fs vfs.FS, name string, at int64, b byte) {
	t.Helper()
	f, err := fs.OpenFile(name, vfs.Write)
	must(t, err)
	_, err = f.WriteAt([]byte{b}, at)
	must(t, err)
	must(t, f.Sync())
	must(t, f.Close())
}

// Rot that comes after the bytes were proven is found when the segment closes: the
// scrub tells of it, and nobody is served it.
func TestSeal_TellsOfRot(t *testing.T) {
	m, o, spans := inherited(t, 200)
	l, _, err := log.Open(o, log.Replay{Clean: true})
	must(t, err)
	must(t, tryRead(l))
	bad := spans[100]
	overwrite(t, m, bad.Segment.Name(), bad.Position+80, 0xee)
	must(t, l.Roll())
	_, err = l.Checkpoint()
	must(t, err)
	for range 2 { // first what was found then, and later what is there
		if _, _, err := l.Scrub(log.ScrubPlace{}, 1<<20); !isRot(err) {
			t.Errorf("the scrub says %v", err)
		}
	}
	if _, err := l.Read(bad.Base, l.End(), 1, true); !isRot(err) {
		t.Errorf("a reader of the rotten batch gets %v", err)
	}
	must(t, l.Close())
}

func isRot(err error) bool {
	_, ok := errors.AsType[*log.CorruptionError](err)
	return ok
}

// What a cut has taken from under a look-up is no rot: a healthy replica would be
// thrown away for it.
func TestLookup_ACutIsNoRot(t *testing.T) {
	l := mustCreate(t, testOptions(newMem(3)))
	for range 10 {
		appendBatch(t, l, 2, 10, 1)
	}
	if err := l.LookUpWhile(func() {}); !isRot(err) {
		t.Errorf("without a cut: %v", err)
	}
	if err := l.LookUpWhile(func() { must(t, l.TruncateSuffix(10)) }); !errors.Is(err, log.ErrOffsetOutOfRange) || isRot(err) {
		t.Errorf("after a cut: %v", err)
	}
	must(t, l.Close())
}
