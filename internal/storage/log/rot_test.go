package log_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strconv"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
	"holdfast/tests/harness/sizetest"
)

// rotten is a log that has at most one wrong bit at a time, and what it should hold.
type rotten struct {
	t      *testing.T
	r      *rand.Rand
	m      *vfs.Mem
	o      log.Options
	l      *log.Log
	all    []byte      // every batch from offset 0 on
	rotted string      // where a bit is wrong that was not mended yet
	wrong  func() bool // it still is: in deleted records it may stay
	at     struct {
		name     string
		position int64
	}
	story []string
}

// TestRot_OneWrongBitInAnyLife: whatever is done with a log in which one bit has turned, it
// opens, serves nothing wrong, goes on, and can be mended with what another replica has from
// the log start on.
func TestRot_OneWrongBitInAnyLife(t *testing.T) {
	seeds := sizetest.Pick[uint64](25, 100)
	if n, err := strconv.ParseUint(os.Getenv("HOLDFAST_CRASH_SEEDS"), 10, 64); err == nil {
		seeds = n
	}
	for seed := range seeds {
		x := &rotten{t: t, r: rand.New(rand.NewPCG(seed, 1)), m: newMem(seed)}
		x.o = testOptions(x.m)
		x.o.Config.SegmentBytes, x.o.Config.IndexIntervalBytes = 150_000+x.r.Int64N(300_000), 1+x.r.IntN(20_000)
		var err error
		x.l, err = log.Create(x.o)
		must(t, err)
		for range 4 {
			for range x.r.IntN(30) {
				x.step()
			}
			x.restart()
		}
		x.mendAll()
		if got, want := readAll(t, x.l, x.l.Start()), x.from(x.l.Start()); !bytes.Equal(got, want) {
			n := 0
			for n < min(len(got), len(want)) && got[n] == want[n] {
				n++
			}
			x.fail("it holds [%d, %d) with something else in the end: %d bytes, want %d, alike up to %d", x.l.Start(), x.l.End(), len(got), len(want), n)
		}
		must(t, x.l.Close())
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

func (x *rotten) fail(format string, args ...any) {
	x.t.Helper()
	x.t.Errorf(format, args...)
	for _, line := range x.story {
		x.t.Log(line)
	}
	x.t.FailNow()
}

func (x *rotten) did(format string, args ...any) {
	x.story = append(x.story, fmt.Sprintf(format, args...))
}

// from is the right content from the batch on that holds an offset.
func (x *rotten) from(at kafka.Offset) []byte {
	for p := 0; p < len(x.all); p += headerOf(x.all[p:]).Size() {
		if headerOf(x.all[p:]).End() > at {
			return x.all[p:]
		}
	}
	return nil
}

func (x *rotten) step() {
	l := x.l
	somewhere := func() kafka.Offset { return l.Start() + kafka.Offset(x.r.Int64N(int64(l.End()-l.Start())+1)) }
	switch x.r.IntN(14) {
	case 0, 1, 2, 3:
		for range x.r.IntN(40) {
			_, b := appendBatch(x.t, l, 1+x.r.IntN(4), 1+x.r.IntN(6000), kafka.Timestamp(1000+x.r.IntN(100)))
			x.all = append(x.all, b...)
		}
		x.did("append up to %d", l.End())
	case 4, 5, 6:
		x.read(somewhere())
	case 7:
		to := somewhere()
		must(x.t, l.SetStart(to))
		x.did("log start %d", to)
	case 8:
		must(x.t, l.Roll())
		x.did("roll")
	case 9:
		_, err := l.Checkpoint()
		x.must(err, "checkpoint")
	case 10:
		x.cut(max(somewhere(), l.End()-50))
	case 11:
		x.mendAll()
	case 12:
		x.lookUp(kafka.Timestamp(990 + x.r.IntN(120)))
	case 13:
		x.turnLive()
	}
}

// turnLive turns a bit of what this process has written or verified, and somebody meets it:
// no reader gets it from then on.
func (x *rotten) turnLive() {
	if x.rotted != "" || x.wrong != nil && x.wrong() || x.l.Size() == 0 {
		return
	}
	x.turn(".log")
	if x.rotted == "" {
		return
	}
	w, err := x.l.Wound(&log.CorruptionError{File: x.at.name, Position: x.at.position})
	x.must(err, fmt.Sprintf("somebody meets it: %+v", w))
}

func (x *rotten) must(err error, what string) {
	x.t.Helper()
	x.did("%s", what)
	if err != nil || x.l.Err() != nil {
		x.fail("%s: %v, %v", what, err, x.l.Err())
	}
}

// read wants the right bytes or a report of rot.
func (x *rotten) read(at kafka.Offset) {
	l := x.l
	r, err := l.Read(at, l.End(), 1+x.r.IntN(100_000), true)
	if x.refused(err) {
		x.did("read at %d: %v", at, err)
		return
	}
	x.must(err, fmt.Sprintf("read at %d: [%d, %d)", at, r.Base, r.End))
	if r.Length == 0 {
		if at < l.End() {
			x.fail("nothing to read at %d of [%d, %d)", at, l.Start(), l.End())
		}
		return
	}
	defer r.Source.Release()
	got := make([]byte, r.Length)
	if err := vfs.ReadFull(r.Source, got, r.Position); err != nil || !bytes.HasPrefix(x.from(at), got) || len(x.from(at)) > len(got) && headerOf(x.from(at)[len(got):]).BaseOffset != r.End {
		x.fail("a read at %d returns wrong bytes [%d, %d): %v", at, r.Base, r.End, err)
	}
}

// lookUp wants the first batch with a record as new as ts, or a report of rot.
func (x *rotten) lookUp(ts kafka.Timestamp) {
	got, found, err := x.l.OffsetForTimestamp(ts, x.l.End())
	if x.refused(err) {
		x.did("look for %d: %v", ts, err)
		return
	}
	x.must(err, fmt.Sprintf("look for %d: %v, %v", ts, got, found))
	for rest := x.from(x.l.Start()); len(rest) > 0; rest = rest[headerOf(rest).Size():] {
		if h := headerOf(rest); h.MaxTimestamp >= ts {
			if !found || got.Offset < h.BaseOffset || got.Offset >= h.End() {
				x.fail("time %d is at %v, %v; want it in [%d, %d)", ts, got, found, h.BaseOffset, h.End())
			}
			return
		}
	}
	if found {
		x.fail("time %d is at %v; there is none", ts, got)
	}
}

// refused is whether rot is the reason, where there is some.
func (x *rotten) refused(err error) bool {
	_, rot := errors.AsType[*log.CorruptionError](err)
	return rot && x.wrong != nil && x.wrong()
}

func (x *rotten) cut(to kafka.Offset) {
	to = max(to, x.l.Start())
	err := x.l.TruncateSuffix(to)
	for range 10 { // it cannot tell where: first that is mended
		rot, _ := errors.AsType[*log.CorruptionError](err)
		if !x.refused(err) || x.l.Err() != nil {
			break
		}
		x.did("cut at %d: %v", to, err)
		x.mend(rot)
		err = x.l.TruncateSuffix(to)
	}
	x.must(err, fmt.Sprintf("cut at %d", to))
	x.all = x.all[:len(x.all)-len(x.from(x.l.End()))]
}

// mendAll does what a broker does, until a scrub and all reads find nothing more.
func (x *rotten) mendAll() {
	l := x.l
	for range 20 {
		found := scrubAll(x.t, l)
		for at := l.Start(); at < l.End(); {
			r, err := l.Read(at, l.End(), 1<<20, true)
			if rot, ok := errors.AsType[*log.CorruptionError](err); ok {
				found = append(found, rot)
				break
			}
			must(x.t, err)
			if r.Length == 0 {
				x.fail("nothing to read at %d", at)
			}
			r.Source.Release()
			at = r.End
		}
		if len(found) == 0 {
			x.did("mended")
			x.rotted = ""
			return
		}
		for _, rot := range found {
			x.mend(rot)
		}
	}
	x.fail("it is never mended")
}

func (x *rotten) mend(rot *log.CorruptionError) {
	for range 20 {
		w, err := x.l.Wound(rot)
		if err != nil {
			x.fail("wound of %v: %v", rot, err)
		}
		if w == nil {
			x.did("no wound of %v", rot)
			return
		}
		x.did("wound [%d, %d) at %d, %d bytes, %v, of %v", w.From, w.To, w.Position, w.Size, w.Deleted, rot)
		if w.From < x.l.Start() {
			x.fail("nobody has offset %d any more", w.From)
		}
		copied := x.from(w.From)
		if err := x.l.Heal(w, copied[:min(len(copied), int(w.Size))]); err != nil {
			x.fail("heal: %v", err)
		}
	}
	x.fail("the wound does not close")
}

// restart closes the log, turns a bit where none is wrong, and opens it.
func (x *rotten) restart() {
	x.must(x.l.Close(), "close")
	if x.rotted == "" && (x.wrong == nil || !x.wrong()) {
		x.turn(".log", ".index", ".timeindex", ".sidecar", ".window", ".snapshot")
	}
	l, result, err := log.Open(x.o, log.Replay{Clean: true})
	if err != nil {
		x.fail("open with %s: %+v, %v", x.rotted, result, err)
	}
	x.l = l
	x.did("open: %v", result.Case)
	if x.from(l.End()) != nil || len(x.all) > 0 && headerOf(x.lastBatch()).End() != l.End() {
		x.fail("it ends at %d", l.End())
	}
}

func (x *rotten) lastBatch() (b []byte) {
	for p := 0; p < len(x.all); p += headerOf(x.all[p:]).Size() {
		b = x.all[p:]
	}
	return b
}

// turn turns a bit in a file of one of these kinds.
func (x *rotten) turn(kinds ...string) {
	entries, err := x.m.ReadDir(x.o.Dir)
	must(x.t, err)
	names := []string{}
	for _, e := range entries {
		ext := path.Ext(e.Name)
		if slices.Contains(kinds, ext) {
			names = append(names, e.Name)
		}
		if ext == ".log" {
			names = append(names, e.Name, e.Name, e.Name, e.Name)
		}
	}
	name := path.Join(x.o.Dir, names[x.r.IntN(len(names))])
	b, err := vfs.ReadFile(x.m, name, 1<<30)
	must(x.t, err)
	if len(b) == 0 {
		return
	}
	at := x.r.Int64N(int64(len(b)))
	if path.Ext(name) == ".log" && x.r.IntN(2) == 0 { // a header
		var headers []int64
		for p := 0; p < len(b); {
			headers = append(headers, int64(p))
			h, err := record.ParseHeader(b[p:])
			if err != nil {
				break // rot in deleted records stays
			}
			p += h.Size()
		}
		at = headers[x.r.IntN(len(headers))] + x.r.Int64N(61)
	}
	x.at.name, x.at.position = name, at
	if path.Ext(name) == ".log" && x.r.IntN(5) == 0 {
		must(x.t, x.m.Spoil(name, at))
		x.wrong = func() bool { _, err := vfs.ReadFile(x.m, name, 1<<30); return vfs.BadSector(err) }
		x.rotted = fmt.Sprintf("%s at %d cannot be read", name, at)
		x.did("%s", x.rotted)
		return
	}
	must(x.t, x.m.Corrupt(name, at, []byte{b[at] ^ 1<<x.r.IntN(8)}))
	x.rotted = fmt.Sprintf("%s at %d", name, at)
	x.wrong = func() bool {
		now, err := vfs.ReadFile(x.m, name, 1<<30)
		return err == nil && int64(len(now)) > at && now[at] != b[at]
	}
	x.did("a bit turns: %s", x.rotted)
}

// meddler runs something in the middle of a read.
type meddler struct {
	vfs.FS
	now func(name string, offset int64) // offset -1: the file is being opened
}

type meddled struct {
	vfs.File
	m    *meddler
	name string
}

func (m *meddler) OpenFile(name string, flag vfs.Flag) (vfs.File, error) {
	if flag == 0 {
		m.now(name, -1)
	}
	f, err := m.FS.OpenFile(name, flag)
	if err != nil {
		return nil, err
	}
	return &meddled{f, m, name}, nil
}

func (f *meddled) ReadAt(p []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(p, at)
	if len(p) == logfile.BlockSize {
		f.m.now(f.name, at)
	}
	return n, err
}

// TestRead_CutWhileItIsCompared: a segment that is being read for the first time is cut, and
// closed again, with other checksums.
func TestRead_CutWhileItIsCompared(t *testing.T) {
	for what, when := range map[string]func(name string, at int64) bool{
		"as the checksums are opened": func(name string, at int64) bool { return at < 0 && path.Ext(name) == ".sidecar" },
		"behind a block":              func(_ string, at int64) bool { return at == 2*logfile.BlockSize },
	} {
		t.Run(what, func(t *testing.T) {
			m := &meddler{FS: newMem(1), now: func(string, int64) {}}
			o := testOptions(m)
			l, err := log.Create(o)
			must(t, err)
			for i := range 60 {
				appendBatch(t, l, 1, 10_000, kafka.Timestamp(i))
			}
			must(t, l.Roll())
			appendBatch(t, l, 1, 100, 100)
			must(t, l.Close())
			l, _, err = log.Open(o, log.Replay{Clean: true})
			must(t, err)
			cut := false
			m.now = func(name string, at int64) {
				if !cut && when(name, at) {
					cut = true
					must(t, l.TruncateSuffix(5))
				}
			}
			r, err := l.Read(0, l.End(), 1<<20, true)
			if err != nil || !cut {
				t.Errorf("%v, cut: %v", err, cut)
			}
			if r.Source != nil {
				r.Source.Release()
			}
			if found := scrubAll(t, l); len(found) > 0 {
				t.Errorf("the scrub says %v", found)
			}
			must(t, l.Close())
		})
	}
}

// TestRestartBelow_BehindDeletedRot: the log begins below what readers step over.
func TestRestartBelow_BehindDeletedRot(t *testing.T) {
	m := newMem(1)
	o := testOptions(m)
	l, err := log.Create(o)
	must(t, err)
	last := log.Span{}
	for i := range 40 {
		last, _ = appendBatch(t, l, 1, 5000, kafka.Timestamp(i))
	}
	must(t, l.SetStart(l.End()))
	must(t, l.Close())
	must(t, m.FlipBit(segmentFile(0, ".log"), last.Position+200))
	l, _, err = log.Open(o, log.Replay{Clean: true})
	must(t, err)
	if w, err := l.Wound(&log.CorruptionError{File: segmentFile(0, ".log"), Position: last.Position}); w != nil || err != nil {
		t.Fatalf("%+v, %v", w, err)
	}
	must(t, l.RestartBelow(20))
	if s, _ := appendBatch(t, l, 1, 100, 100); s.Base != 20 {
		t.Errorf("it goes on at %d", s.Base)
	}
	must(t, l.Close())
	l, _, err = log.Open(o, log.Replay{Clean: true})
	must(t, err)
	must(t, l.Close())
}
