package log_test

import (
	"bytes"
	"errors"
	"os"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/log"
)

func usedBytes(t *testing.T, m *vfs.Mem) int64 {
	t.Helper()
	free, total, err := m.Space("/")
	must(t, err)
	return total - free
}

func TestReserve_AtMostOneMiBAhead(t *testing.T) {
	m := newMem(1)
	o := testOptions(m)
	o.Config.SegmentBytes = 1 << 30
	l := mustCreate(t, o)
	before := usedBytes(t, m)
	for range 50 {
		span, _ := appendBatch(t, l, 1, 100_000, 1000)
		if ahead := usedBytes(t, m) - before - span.Position - span.Length; ahead > 1<<20+vfs.BlockSize {
			t.Fatalf("%d bytes are reserved behind the batch at position %d", ahead, span.Position)
		}
	}
}

func TestReserve_LargeAppendsReserveAQuarterWithinTheSegment(t *testing.T) {
	m := newMem(1)
	o := testOptions(m)
	o.Config.SegmentBytes = 24 * mib
	l := mustCreate(t, o)
	before, most := usedBytes(t, m), int64(0)
	for range 47 {
		span, _ := appendBatch(t, l, 1, mib/2, 1000)
		size := span.Position + span.Length
		ahead := usedBytes(t, m) - before - size
		if limit := max(mib, min(size/4, o.Config.SegmentBytes-size)) + vfs.BlockSize; ahead > limit {
			t.Fatalf("%d bytes are reserved after %d, want at most %d", ahead, size, limit)
		}
		most = max(most, ahead)
	}
	if most < 3*mib {
		t.Errorf("at most %d bytes were reserved ahead, want 3 MiB or more", most)
	}
}

// A buffered batch needs space for all its bytes, also for those in the range of a reservation that failed.
func TestReserve_AfterAFailedReservation(t *testing.T) {
	m := newMem(1)
	o := testOptions(m)
	o.Config.Journaled, o.Buffers = true, &log.WriteBuffers{}
	l := mustCreate(t, o)
	m.Inject(vfs.Fault{Op: vfs.OpPreallocate, Times: 1, Err: vfs.ErrNoSpace})
	appendBatch(t, l, 1, 100, 1000)
	appendBatch(t, l, 1, 50_000, 1000)
	span, _ := appendBatch(t, l, 1, 20_000, 1000)
	if n := int64(len(fileBytes(t, m, span.Segment))); n != span.Position {
		t.Fatalf("the file has %d bytes, want %d and a buffered batch", n, span.Position)
	}
	m.SetCapacity(usedBytes(t, m))
	must(t, l.WriteOut())
	m.SetCapacity(0)
}

// unknownFS gives its files the descriptor of a pipe, so that they seem to be on a file system of an unknown type.
type unknownFS struct {
	vfs.FS
	pipe *os.File
}

type unknownFile struct {
	vfs.File
	pipe *os.File
}

func (u unknownFS) OpenFile(name string, flag vfs.Flag) (vfs.File, error) {
	f, err := u.FS.OpenFile(name, flag)
	if err != nil {
		return nil, err
	}
	return unknownFile{f, u.pipe}, nil
}

func (u unknownFile) OS() *os.File { return u.pipe }

func TestReserve_UnknownFileSystemGetsPlainAppends(t *testing.T) {
	r, w, err := os.Pipe()
	must(t, err)
	t.Cleanup(func() { must(t, errors.Join(r.Close(), w.Close())) })
	for _, mode := range []vfs.Preallocation{vfs.PreallocateReserves, vfs.PreallocateLengthens} {
		m := newMem(1)
		m.SetPreallocation(mode)
		o := testOptions(unknownFS{m, r})
		o.Config.Journaled = true
		span, data := appendBatch(t, mustCreate(t, o), 1, 100, 1000)
		if got := fileBytes(t, m, span.Segment); !bytes.Equal(got, data) {
			t.Errorf("mode %d: the file has %d bytes, want the batch of %d", mode, len(got), len(data))
		}
	}
}

func TestOpen_LengthenedSegment(t *testing.T) {
	for name, c := range map[string]struct {
		zeroedBatch, strayByte, pointLost, opens bool
	}{
		"only zeroes follow the last batch": {opens: true},
		"another byte follows the zeroes":   {strayByte: true},
		"an acknowledged batch is zeroed":   {zeroedBatch: true},
		"the acknowledged end is unknown":   {zeroedBatch: true, pointLost: true},
	} {
		for _, rolled := range []bool{false, true} {
			m := newMem(1)
			m.SetPreallocation(vfs.PreallocateLengthens)
			o := testOptions(m)
			l := mustCreate(t, o)
			appendBatch(t, l, 1, 100, 1000)
			last, _ := appendBatch(t, l, 1, 100, 1000)
			if rolled {
				must(t, l.Roll())
				appendBatch(t, l, 1, 100, 1000)
			}
			must(t, l.Sync())
			want, replay := readAll(t, l, 0), log.Replay{Clean: !rolled, PointLost: c.pointLost}
			if !c.pointLost {
				replay.RecoveryPoint = l.End()
			}
			m = m.Kill()
			f, err := m.OpenFile(last.Segment.Name(), vfs.Write)
			must(t, err)
			if c.zeroedBatch {
				_, err = f.WriteAt(make([]byte, last.Length), last.Position)
			} else if c.strayByte {
				_, err = f.WriteAt([]byte{1}, 3<<20)
			}
			must(t, errors.Join(err, f.Close()))
			o.FS = m
			before := fileBytes(t, m, last.Segment)
			l, _, err = log.Open(o, replay)
			after := fileBytes(t, m, last.Segment)
			if !c.opens {
				if _, corrupt := errors.AsType[*log.CorruptionError](err); !corrupt || !bytes.Equal(before, after) {
					t.Errorf("%s, rolled %t: error %v, and %d of %d bytes are left", name, rolled, err, len(after), len(before))
				}
				continue
			}
			if err != nil || !bytes.Equal(readAll(t, l, 0), want) || int64(len(after)) != last.Position+last.Length {
				t.Errorf("%s, rolled %t: error %v, and the segment has %d bytes", name, rolled, err, len(after))
				continue
			}
			checkAtEnd(t, o, l)
		}
	}
}
