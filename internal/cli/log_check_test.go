package cli_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/log"
)

// flushed hears nothing of its flush rounds.
type flushed struct{}

func (flushed) Flushed(kafka.Offset) {}
func (flushed) Failed(error)         {}

// storing is a data directory with one partition, while a broker has it.
type storing struct {
	t *testing.T
	d *datadir.Dir
	l *log.Log
}

// write appends a batch of one record, which nobody acknowledges.
func (s *storing) write(size int) (log.Span, []byte) {
	s.t.Helper()
	b := record.NewBuilder(record.Options{BaseOffset: s.l.End()})
	b.Append(1000, nil, make([]byte, size))
	data, err := b.Build(nil)
	s.must(err)
	h, err := record.ParseHeader(data)
	s.must(err)
	span, err := s.l.Append(data, []record.Header{h}, 1000)
	s.must(err)
	return span, data
}

// acknowledge appends a batch and makes it durable: one of more than 64 KiB in its segment,
// others in the journal.
func (s *storing) acknowledge(size int) log.Span {
	s.t.Helper()
	span, data := s.write(size)
	s.d.Submit(flushed{}, s.l, span, data, 0)
	s.must(s.d.Barrier(context.Background()))
	return span
}

func (s *storing) checkpoint() { s.t.Helper(); s.must(s.d.Checkpoint(context.Background())) }

func (s *storing) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// dataDirOf is what the story leaves on the disk when the broker is killed, or stops.
func dataDirOf(t *testing.T, stops bool, story func(*storing)) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "data")
	s := &storing{t: t}
	var err error
	s.d, err = datadir.Open(datadir.Options{Env: env.NewReal(), Dir: dir, NodeID: 1, JournalBytes: 1 << 20, Log: slog.New(slog.DiscardHandler)})
	s.must(err)
	s.l, _, err = s.d.OpenLog("orders", kafka.TopicIDPartition{TopicID: kafka.TopicID{1}}, log.DefaultConfig())
	s.must(err)
	story(s)
	if stops {
		s.must(s.d.Close())
		return dir
	}
	copied := filepath.Join(t.TempDir(), "copy")
	s.must(os.CopyFS(copied, os.DirFS(dir)))
	s.must(s.d.Close())
	return copied
}

// dataDir is a data directory as after a crash. Without a checkpoint its records are in the
// journal for certain, and in their segment perhaps.
func dataDir(t *testing.T, checkpoint bool) string {
	t.Helper()
	return dataDirOf(t, false, func(s *storing) {
		for range 3 {
			s.acknowledge(5000)
		}
		if checkpoint {
			s.checkpoint()
		}
	})
}

// TestLogCheck_ReadsTheJournal: what the next start makes good from the journal is no
// fault; what it would refuse is one, and so is a journal that it cannot read.
func TestLogCheck_ReadsTheJournal(t *testing.T) {
	const segment = "orders-0/00000000000000000000.log"
	dir := dataDir(t, false)
	if err := os.Truncate(filepath.Join(dir, segment), 6000); err != nil { // torn, and the journal has it
		t.Fatal(err)
	}
	hf(t, "", "log", "check", dir).want(t, 0, "faults 0")
	if err := os.Truncate(filepath.Join(dir, "holdfast.journal"), 8192); err != nil {
		t.Fatal(err)
	}
	hf(t, "", "log", "check", dir).want(t, 10, "fault: journal")
	dir = dataDir(t, true)
	hf(t, "", "log", "check", dir).want(t, 0, "faults 0")
	if err := os.Truncate(filepath.Join(dir, segment), 6000); err != nil {
		t.Fatal(err)
	}
	hf(t, "", "log", "check", dir).want(t, 10, "fault: next start", "acknowledged up to 3")
}

func TestLogCommands_TakeNoOtherLogFileForASegment(t *testing.T) {
	dir := dataDir(t, true)
	for _, name := range []string{"audit.log", "audit.log.1"} {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const segment = "orders-0/00000000000000000000.log"
	hf(t, "", "log", "dump", dir).want(t, 0, segment)
	if err := os.Truncate(filepath.Join(dir, segment), 6000); err != nil {
		t.Fatal(err)
	}
	hf(t, "", "log", "check", dir).want(t, 10, "acknowledged up to 3")
}

// TestLogCheck_ClosedSegmentsInTheJournal: after a crash, the journal may have the ends of segments that
// were closed since the last checkpoint.
func TestLogCheck_ClosedSegmentsInTheJournal(t *testing.T) {
	for stops, code := range map[bool]int{false: 0, true: 10} {
		for _, torn := range []int64{0, 7} {
			var last log.Span
			dir := dataDirOf(t, stops, func(s *storing) {
				s.acknowledge(500)
				last = s.acknowledge(500)
				s.must(errors.Join(s.l.WriteOut(), s.l.Roll()))
				s.acknowledge(500)
			})
			if err := os.Truncate(filepath.Join(dir, "orders-0/00000000000000000000.log"), last.Position+torn); err != nil {
				t.Fatal(err)
			}
			hf(t, "", "log", "check", dir).want(t, code, "begins at 2")
		}
	}
}

// TestLogCheck_MissesAPartition: a directory that is gone is a fault, as for the next start.
// After a crash the partition may have been deleted in order just before.
func TestLogCheck_MissesAPartition(t *testing.T) {
	for stops, want := range map[bool]result{true: {code: 10, out: "fault: missing"}, false: {code: 0, out: "warning: missing"}} {
		dir := dataDirOf(t, stops, func(s *storing) {
			other, _, err := s.d.OpenLog("others", kafka.TopicIDPartition{TopicID: kafka.TopicID{2}}, log.DefaultConfig())
			s.must(err)
			s.acknowledge(500)
			s.l = other
			s.acknowledge(500)
			s.checkpoint()
		})
		hf(t, "", "log", "check", dir).want(t, 0, "faults 0, warnings 0")
		if err := os.RemoveAll(filepath.Join(dir, "orders-0")); err != nil {
			t.Fatal(err)
		}
		hf(t, "", "log", "check", dir).want(t, want.code, want.out, "partition 0 of the topic with the id "+kafka.TopicID{1}.String())
		d, err := datadir.Open(datadir.Options{Env: env.NewReal(), Dir: dir, NodeID: 1, JournalBytes: 1 << 20, Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		// Its topic is deleted.
		err = d.Remove(t.Context(), []datadir.Removal{{Topic: "orders", ID: kafka.TopicIDPartition{TopicID: kafka.TopicID{1}}}})
		if err := errors.Join(err, d.Close()); err != nil {
			t.Fatal(err)
		}
		hf(t, "", "log", "check", dir).want(t, 0, "faults 0, warnings 0")
	}
}

// damage changes a file of the partition: bytes at a position are inverted, or added.
func damage(t *testing.T, dir, name string, at int64, n int) {
	t.Helper()
	f, err := os.OpenFile(filepath.Join(dir, "orders-0", name), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	b := make([]byte, n)
	_, _ = f.ReadAt(b, at) // what is not there is zero
	for i := range b {
		b[i] ^= 0xff
	}
	if _, err := f.WriteAt(b, at); err != nil {
		t.Fatal(err)
	}
}

func cut(t *testing.T, dir, name string, size int64) {
	t.Helper()
	if err := os.Truncate(filepath.Join(dir, "orders-0", name), size); err != nil {
		t.Fatal(err)
	}
}

// TestLogCheck_FindsWhatRecoveryKnows plants what the rows of the recovery table and the
// traps of internal/storage/log are about. What the next start makes good is no fault; where it
// would stop there is one, and so there is where it would not look.
func TestLogCheck_FindsWhatRecoveryKnows(t *testing.T) {
	const (
		first = "00000000000000000000.log"
		large = 100_000
	)
	var small, big, last log.Span // of the story
	both := func(s *storing) { small, big = s.acknowledge(500), s.acknowledge(large) }
	settled := func(s *storing) { both(s); s.checkpoint() }
	twoSegments := func(s *storing) {
		settled(s)
		last, _ = s.write(9000)
		s.must(s.l.Roll())
	}
	for _, tc := range []struct {
		name   string
		row    string // of internal/storage/log/decide.go
		stops  bool   // the broker stopped in order
		story  func(*storing)
		damage func(dir string)
		says   string // of the fault; "" is none
	}{
		{"bytes behind the end after an orderly stop", "E1", true, both, func(dir string) { damage(t, dir, first, big.Position+big.Length, 100) }, "next start"},
		{"a segment behind the end after an orderly stop", "E2", true, both, func(dir string) { damage(t, dir, "00000000000000000099.log", 0, 100) }, "next start"},
		{"acknowledged bytes are missing", "F1", false, settled, func(dir string) { cut(t, dir, first, big.Position+50_000) }, "next start"},
		{"a large batch is rotten", "G1", false, both, func(dir string) { damage(t, dir, first, big.Position+5000, 1) }, "next start"},
		{"rot that the checksum of a batch leaves out", "G1", false, both, func(dir string) { damage(t, dir, first, big.Position+15, 1) }, "next start"},
		{"rot below the checkpoint", "A2", false, func(s *storing) { settled(s); s.acknowledge(500) }, func(dir string) { damage(t, dir, first, small.Position+100, 1) }, "batch"},
		{"rot where the note is lost", "F1", false, settled, func(dir string) {
			damage(t, dir, "holdfast.state", 30, 1)
			damage(t, dir, first, big.Position+500, 1)
		}, "next start"},
		{"a small batch is gone before a large one", "A2", false, both, func(dir string) { damage(t, dir, first, small.Position, int(small.Length)) }, ""},
		{"a torn write that nobody acknowledged", "B1", false, func(s *storing) { both(s); last, _ = s.write(50_000) },
			func(dir string) { damage(t, dir, first, last.Position+30_000, 20_000) }, ""},
		{"a later segment behind a torn one", "C1", false, func(s *storing) { twoSegments(s); s.write(9000) },
			// The next start drops both: nobody was told of them.
			func(dir string) { damage(t, dir, first, last.Position+4000, 4000) }, ""},
		{"a later segment with acknowledged batches behind a torn one", "F1", false, func(s *storing) { twoSegments(s); s.acknowledge(large) },
			func(dir string) { damage(t, dir, first, last.Position+4000, 4000) }, "next start"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := dataDirOf(t, tc.stops, tc.story)
			hf(t, "", "log", "check", dir).want(t, 0, "faults 0")
			tc.damage(dir)
			r, err := datadir.Rehearse(vfs.OS{}, dir)
			if err != nil {
				t.Fatal(err)
			}
			if report, err := r.Log(filepath.Join(dir, "orders-0")); report.Case != tc.row {
				t.Errorf("this is row %s, want %s (%v)", report.Case, tc.row, err)
			}
			if tc.says == "" {
				hf(t, "", "log", "check", dir).want(t, 0, "faults 0")
			} else {
				hf(t, "", "log", "check", dir).want(t, 10, "fault: "+tc.says)
			}
		})
	}
}

// Which directory is looked at is for people at a terminal.
func TestLogCheck_ProgressOnATerminal(t *testing.T) {
	a, b := dataDir(t, true), dataDir(t, true)
	for _, terminal := range []bool{true, false} {
		c := newCall("")
		c.errTTY = terminal
		if code := c.run(t, "log", "check", a, b); code != 0 {
			t.Errorf("status %d: %s", code, c.err)
		}
		if got := c.err.String(); strings.Contains(got, "checking 2 of 2: "+b) != terminal || strings.Contains(got, "\r") != terminal {
			t.Errorf("a terminal: %v; stderr %q", terminal, got)
		}
	}
}
