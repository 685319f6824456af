package log_test

import (
	"bytes"
	"errors"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/journal"
	"holdfast/internal/storage/log"
)

func bufferedOptions(m *vfs.Mem) log.Options {
	o := testOptions(m)
	o.Config.Journaled, o.Config.SegmentBytes, o.Buffers = true, 1<<30, &log.WriteBuffers{}
	return o
}

// After a kill, the journal has the batches that were only in the buffer.
func TestWriteBuffers_CollectBatches(t *testing.T) {
	m := newMem(3)
	o := bufferedOptions(m)
	l := mustCreate(t, o)
	var all []byte
	var entries []journal.Entry
	for n := range 20 {
		span, data := appendBatch(t, l, 1, 15_000, 1000)
		all = append(all, data...)
		entries = append(entries, journal.Entry{Kind: journal.Data, Key: o.Key, LeaderEpoch: span.Epoch, Base: span.Base, End: span.End,
			SegmentBase: span.Segment.Base(), Position: span.Position, Length: span.Length, Checksum: span.Checksum, Payload: data,
			HighWatermark: kafka.NoOffset})
		if inFile := len(fileBytes(t, m, span.Segment)); inFile != n/4*4*len(data) {
			t.Fatalf("%d of %d bytes are in the file", inFile, len(all))
		}
	}
	o.FS = m.CrashClone(vfs.CrashOptions{Kind: vfs.CrashKeep})
	restarted, _, err := log.Open(o, log.Replay{Entries: entries})
	must(t, err)
	for _, l := range []*log.Log{l, restarted} {
		if got := readAll(t, l, 0); !bytes.Equal(got, all) {
			t.Errorf("%d bytes are read, but %d were appended", len(got), len(all))
		}
		must(t, l.Close())
	}
}

func TestWriteBuffers_KeepBatchesOfAnySizeInOrder(t *testing.T) {
	m := newMem(3)
	o := bufferedOptions(m)
	l := mustCreate(t, o)
	var all []byte
	for n := range 200 {
		span, data := appendBatch(t, l, 1, []int{100, 31_000, 3000, 15_000, 25_000, 2000, 30_000}[n%7]+n%29/28*40_000, 1000)
		if n%31 == 30 {
			must(t, l.TruncateSuffix(span.Base))
			continue
		}
		all = append(all, data...)
	}
	must(t, l.Close())
	l, _, err := log.Open(o, log.Replay{Clean: true})
	must(t, err)
	if got := readAll(t, l, 0); !bytes.Equal(got, all) {
		t.Errorf("%d bytes are read, but %d were appended", len(got), len(all))
	}
	must(t, l.Close())
}

// An append that fails because the buffer cannot be written must leave the earlier batches whole.
func TestWriteBuffers_AFailedWriteLosesNothing(t *testing.T) {
	m := newMem(3)
	l := mustCreate(t, bufferedOptions(m))
	var all []byte
	for range 4 {
		_, data := appendBatch(t, l, 1, 15_000, 1000)
		all = append(all, data...)
	}
	heal := m.Inject(vfs.Fault{Op: vfs.OpWrite, Path: "*.log", Err: vfs.ErrNoSpace})
	data := batchOf(l.End(), 0, 1, 15_000, 1000, nil)
	if _, err := l.Append(data, headersOf(data), 1000); !errors.Is(err, log.ErrNoSpace) {
		t.Errorf("the append returned %v", err)
	}
	heal()
	if got := readAll(t, l, 0); !bytes.Equal(got, all) {
		t.Errorf("%d bytes are read, but %d were appended", len(got), len(all))
	}
	must(t, l.Close())
}
