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

// fileBytes is what the active segment's file holds by itself.
func fileBytes(t *testing.T, m *vfs.Mem, s *log.Segment) []byte {
	t.Helper()
	b, err := vfs.ReadFile(m, s.Name(), 1<<30)
	must(t, err)
	return b
}

// Small appends that a journal holds reach their file later, and nobody who reads the
// log can tell.
func TestLazy_NobodyCanTell(t *testing.T) {
	m := newMem(3)
	o := testOptions(m)
	o.Config.Journaled = true
	l := mustCreate(t, o)
	var all []byte
	var span log.Span
	add := func(size int) {
		t.Helper()
		var data []byte
		span, data = appendBatch(t, l, 1, size, 1000)
		all = append(all, data...)
	}
	inFile := func() int { return len(fileBytes(t, m, span.Segment)) }
	for range 5 {
		add(100)
	}
	if n := inFile(); n != 0 {
		t.Errorf("%d bytes are in the file after small appends", n)
	}
	// One batch is read from memory, more than one through the file.
	r, err := l.Read(span.Base, l.End(), 1, true)
	must(t, err)
	p := make([]byte, r.Length)
	if n, err := r.Source.ReadAt(p, r.Position); n != len(p) || err != nil || !bytes.Equal(p, all[len(all)-len(p):]) {
		t.Errorf("read %d of %d bytes: %v", n, len(p), err)
	}
	r.Source.Release()
	if n := inFile(); n != 0 {
		t.Errorf("%d bytes are in the file after a read from memory", n)
	}
	for _, size := range []int{100, 3000, 100, 100, 50_000, 100, 2000, 2000, 2000, 100} {
		add(size)
		if got := readAll(t, l, 0); !bytes.Equal(got, all) {
			t.Fatalf("%d bytes are read, %d were appended", len(got), len(all))
		}
	}
	add(100)
	must(t, l.WriteOut())
	if n := inFile(); n != len(all) {
		t.Errorf("%d bytes are in the file, want %d", n, len(all))
	}
	add(100)
	must(t, span.Segment.SyncData())
	if got := fileBytes(t, m.CrashClone(vfs.CrashOptions{Kind: vfs.CrashDrop}), span.Segment); !bytes.Equal(got, all) {
		t.Errorf("%d bytes are durable after a sync, want %d", len(got), len(all))
	}
	add(100)
	must(t, l.Roll())
	add(100)
	add(100)
	must(t, l.TruncateSuffix(l.End()-1))
	all = all[:len(all)-int(span.Length)]
	if got := readAll(t, l, 0); !bytes.Equal(got, all) {
		t.Errorf("%d bytes are read after a roll and a cut, want %d", len(got), len(all))
	}
	add(100)
	must(t, l.Close())
	l, _, err = log.Open(o, log.Replay{Clean: true})
	must(t, err)
	if got := readAll(t, l, 0); !bytes.Equal(got, all) {
		t.Errorf("%d bytes are there after a stop in order, want %d", len(got), len(all))
	}
	must(t, l.Close())
}

// What a process had in memory when it was killed is in the journal, and comes back.
func TestLazy_KilledProcess(t *testing.T) {
	m := newMem(3)
	o := testOptions(m)
	o.Config.Journaled = true
	l := mustCreate(t, o)
	var all []byte
	var entries []journal.Entry
	for range 7 {
		span, data := appendBatch(t, l, 1, 200, 1000)
		all = append(all, data...)
		entries = append(entries, journal.Entry{Kind: journal.Data, Key: o.Key, LeaderEpoch: span.Epoch, Base: span.Base, End: span.End,
			SegmentBase: span.Segment.Base(), Position: span.Position, Length: span.Length, Checksum: span.Checksum, Payload: data, HighWatermark: kafka.NoOffset})
	}
	o.FS = m.CrashClone(vfs.CrashOptions{Kind: vfs.CrashKeep}) // the page cache outlives the process
	l, _, err := log.Open(o, log.Replay{Entries: entries})
	must(t, err)
	if got := readAll(t, l, 0); !bytes.Equal(got, all) {
		t.Errorf("%d bytes came back, want %d", len(got), len(all))
	}
	must(t, l.Close())
}

// Where no blocks can be reserved, an append meets the full disk itself; one that was
// taken finds its room later.
func TestLazy_FullDisk(t *testing.T) {
	m := newMem(3)
	o := testOptions(m)
	o.Config.Journaled = true
	l := mustCreate(t, o)
	span, _ := appendBatch(t, l, 1, 100, 1000)
	heal := m.Inject(vfs.Fault{Op: vfs.OpPreallocate | vfs.OpWrite, Path: "*.log", From: 64 << 10, Err: vfs.ErrNoSpace})
	refused := false
	for range 1000 {
		data := batchOf(l.End(), 0, 1, 1000, 1000, nil)
		if _, err := l.Append(data, headersOf(data), 1000); err != nil {
			refused = errors.Is(err, log.ErrNoSpace)
			break
		}
	}
	if !refused || l.Err() != nil {
		t.Errorf("refused for want of space: %t; the log: %v", refused, l.Err())
	}
	must(t, span.Segment.SyncData())
	heal()
	appendBatch(t, l, 1, 1000, 1000)
	must(t, l.Close())
}
