package log_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/journal"
	"holdfast/internal/storage/log"
)

// fiveSegments is a log in five segments of 300 batches, the last one open, and what it holds.
func fiveSegments(t *testing.T) (m *vfs.Mem, o log.Options, all []byte, bases []kafka.Offset) {
	t.Helper()
	m = newMem(4)
	o = testOptions(m)
	l, err := log.Create(o)
	must(t, err)
	for s := range 5 {
		bases = append(bases, l.End())
		for n := range 300 {
			appendBatch(t, l, 1+n%3, 100+n, kafka.Timestamp(1000+n))
		}
		if s < 4 {
			must(t, l.Roll())
		}
	}
	all = readAll(t, l, 0)
	must(t, l.Close())
	return m, o, all, bases
}

// TestSalvage: whatever somebody deletes, the log says what it lacks, changes nothing before it
// is told to, and goes on with all that is left. No offset is given out again.
func TestSalvage(t *testing.T) {
	const per = 600 // offsets of a segment
	for what, c := range map[string]struct {
		segments []int
		flip     int64 // a byte of the last one
		lost     string
		start    kafka.Offset
	}{
		"the oldest":             {segments: []int{0, 1}, lost: "offsets 0 to 1199", start: 2 * per},
		"one between":            {segments: []int{2}, lost: "offsets 1200 to 1799"},
		"the newest":             {segments: []int{4}, lost: "offsets 2400 to 2999"},
		"several":                {segments: []int{0, 2, 4}, lost: "offsets 0 to 599, offsets 1200 to 1799, offsets 2400 to 2999", start: per},
		"all of them":            {segments: []int{0, 1, 2, 3, 4}, lost: "offsets 0 to 2999", start: 5 * per},
		"a byte that is not new": {flip: 30_000, lost: "offset"},
	} {
		t.Run(what, func(t *testing.T) {
			m, o, all, bases := fiveSegments(t)
			for _, n := range c.segments {
				must(t, m.Remove(segmentFile(bases[n], ".log")))
			}
			if c.flip > 0 {
				must(t, m.FlipBit(segmentFile(bases[4], ".log"), c.flip))
				must(t, m.Remove(testDir+"/holdfast.state")) // so that all of it is read
			}
			replay := log.Replay{RecoveryPoint: 5 * per, Clean: true}
			before := disk(t, m)
			if _, _, err := log.Open(o, replay); err == nil {
				t.Fatal("it opens")
			}
			lost, err := log.Salvage(o, replay, "somebody used rm", false)
			must(t, err)
			if !strings.HasPrefix(lost.String(), c.lost) || c.lost != "offset" && lost.String() != c.lost {
				t.Errorf("it lacks %v, want %s", lost, c.lost)
			}
			if !bytes.Equal(before, disk(t, m)) {
				t.Fatal("a question changed the disk")
			}
			again, err := log.Salvage(o, replay, "somebody used rm", true)
			must(t, err)
			if again.String() != lost.String() {
				t.Errorf("it went on without %v, and had said %v", again, lost)
			}
			l, report, err := log.Open(o, log.Replay{RecoveryPoint: 5 * per})
			if err != nil {
				t.Fatalf("%+v, %v", report, err)
			}
			if l.Start() != c.start || l.End() != 5*per {
				t.Errorf("it holds [%d, %d), want [%d, %d)", l.Start(), l.End(), c.start, 5*per)
			}
			appendBatch(t, l, 1, 100, 5000)
			missing := 0
			rest := all
			for got := readAll(t, l, l.Start()); len(got) > 0; got = got[headerOf(got).Size():] {
				h := headerOf(got)
				if h.IsGap() {
					missing++
					continue
				}
				for len(rest) > 0 && headerOf(rest).BaseOffset < h.BaseOffset {
					rest = rest[headerOf(rest).Size():]
				}
				if len(rest) > 0 && !bytes.HasPrefix(rest, got[:h.Size()]) {
					t.Fatalf("batch [%d, %d) is another one", h.BaseOffset, h.End())
				}
			}
			if left := len(lost); left != missing && left != missing+1 {
				t.Errorf("%d gaps for %v", missing, lost)
			}
			must(t, l.Close())
			l, _ = mustOpen(t, o, log.Replay{Clean: true})
			must(t, l.Close())
			mustCheck(t, m, testDir)
		})
	}
}

// TestOpen_WithoutItsHelpers: index files, sidecars and tables that somebody deleted are made anew.
func TestOpen_WithoutItsHelpers(t *testing.T) {
	m, o, all, bases := fiveSegments(t)
	entries, err := m.ReadDir(testDir)
	must(t, err)
	for _, e := range entries {
		if !strings.HasSuffix(e.Name, ".log") && !strings.HasPrefix(e.Name, "holdfast.") {
			must(t, m.Remove(testDir+"/"+e.Name))
		}
	}
	l, _ := mustOpen(t, o, log.Replay{RecoveryPoint: bases[4], Clean: true})
	if !bytes.Equal(readAll(t, l, 0), all) {
		t.Error("it holds something else")
	}
	must(t, l.Close())
}

// TestSalvage_KeepsWhatOnlyTheJournalHad: a log that lacks nothing and does not open is repaired
// for good. The journal's entries are dropped afterwards, and the power may fail then.
func TestSalvage_KeepsWhatOnlyTheJournalHad(t *testing.T) {
	m := newMem(5)
	o := testOptions(m)
	l, err := log.Create(o)
	must(t, err)
	var all []byte
	var entries []journal.Entry
	add := func() {
		span, data := appendBatch(t, l, 1, 200, 1000)
		all = append(all, data...)
		entries = append(entries, dataEntry(span, data))
	}
	for range 5 {
		add()
	}
	must(t, l.Roll())
	second := l.End()
	for range 5 {
		add()
	}
	// The power fails. The directory has lost the second segment and the note of the last
	// checkpoint, and the end of the first segment is torn.
	m = m.CrashWith(vfs.CrashOptions{Kind: vfs.CrashKeep})
	must(t, m.Remove(segmentFile(second, ".log")))
	must(t, m.Remove(testDir+"/holdfast.state"))
	must(t, m.SyncDir(testDir))
	f, err := m.OpenFile(segmentFile(0, ".log"), vfs.Write)
	must(t, err)
	_, err = f.WriteAt(bytes.Repeat([]byte("torn"), 100), int64(len(all)/2))
	must(t, errors.Join(err, f.SyncData(), f.Close()))
	o.FS = m
	replay := log.Replay{Entries: entries}
	if _, _, err := log.Open(o, replay); err == nil {
		t.Fatal("it opens")
	}
	if lost, err := log.Salvage(o, replay, "the disk forgot", true); err != nil || len(lost) > 0 {
		t.Fatalf("lost %v, %v", lost, err)
	}
	o.FS = m.CrashWith(vfs.CrashOptions{Kind: vfs.CrashDrop})
	l, _ = mustOpen(t, o, log.Replay{})
	if got := readAll(t, l, 0); !bytes.Equal(got, all) {
		t.Errorf("%d bytes are left, want %d", len(got), len(all))
	}
	must(t, l.Close())
}
