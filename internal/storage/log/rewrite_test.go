package log_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logcheck"
	"holdfast/internal/storage/logfile"
	"holdfast/tests/harness/sizetest"
)

// segmented creates a log with `closed` closed segments and an active one, of ten batches each. Every second batch
// has two records, and a new leader epoch starts in the middle of each segment.
func segmented(t testing.TB, m *vfs.Mem, closed int) (log.Options, *log.Log) {
	t.Helper()
	o := testOptions(m)
	o.Config.IndexIntervalBytes = 200
	l, err := log.Create(o)
	must(t, err)
	for s := range closed + 1 {
		for n := range 10 {
			data := batchOf(l.End(), kafka.LeaderEpoch(s+n/5), 1+n%2, 80, kafka.Timestamp(1000*s+n), nil)
			_, err := l.Append(data, headersOf(data), 5000)
			must(t, err)
		}
		if s < closed {
			must(t, l.Roll())
		}
	}
	_, err = l.Checkpoint()
	must(t, err)
	return o, l
}

// thin rewrites the closed segments in [from, to), keeping every third batch.
func thin(l *log.Log, from, to kafka.Offset) error {
	r, err := l.Rewrite(from, to)
	if err != nil {
		return err
	}
	for at, n := from, 0; at < to; n++ {
		rng, err := l.Read(at, to, 1, true)
		if err != nil {
			r.Abandon()
			return err
		}
		b := make([]byte, rng.Length)
		err = vfs.ReadFull(rng.Source, b, rng.Position)
		rng.Source.Release()
		if err == nil && n%3 == 0 && !headerOf(b).IsEmpty() {
			err = r.Add(b)
		}
		if err != nil {
			r.Abandon()
			return err
		}
		at = rng.End
	}
	return r.Replace()
}

// offsetsOf describes a log by the number of offsets in each batch: "12" is batches of one and two offsets, and
// "(3)" is an empty batch of three.
func offsetsOf(t testing.TB, l *log.Log) string {
	t.Helper()
	var out strings.Builder
	for b := readAll(t, l, l.Start()); len(b) > 0; {
		h := headerOf(b)
		if n := h.End() - h.BaseOffset; h.IsEmpty() {
			fmt.Fprintf(&out, "(%d)", n)
		} else {
			fmt.Fprint(&out, n)
		}
		b = b[h.Size():]
	}
	return out.String()
}

func filesOf(t testing.TB, m *vfs.Mem, suffix string) (names []string) {
	t.Helper()
	entries, err := m.ReadDir(testDir)
	must(t, err)
	for _, e := range entries {
		if strings.HasSuffix(e.Name, suffix) {
			names = append(names, strings.TrimLeft(strings.TrimSuffix(e.Name, suffix), "0"))
		}
	}
	return names
}

// A rewrite must merge three segments into one and cover removed offsets with one empty batch per leader epoch. The
// log must reopen unchanged.
func TestReplace_OffsetsGoOn(t *testing.T) {
	m := newMem(1)
	o, l := segmented(t, m, 3)
	size := l.Size()
	must(t, thin(l, 0, 45))
	const want = "1(3)2(1)(2)1(3)2(3)1(3)2(3)1(3)2(3)1(3)2(3)" + "1212121212"
	got := offsetsOf(t, l)
	if got != want {
		t.Errorf("the log has %s, want %s", got, want)
	}
	if l.Segments() != 2 || l.Size() >= size*2/3 {
		t.Errorf("%d segments of %d bytes, before of %d", l.Segments(), l.Size(), size)
	}
	must(t, l.Close())
	mustCheck(t, m, testDir)
	l, report := mustOpen(t, o, log.Replay{Clean: true})
	if report.Case != "A1" || report.Scanned > 0 || offsetsOf(t, l) != got {
		t.Errorf("opened with %s: %+v", offsetsOf(t, l), report)
	}
	if at, found, err := l.OffsetForTimestamp(2000, l.End()); err != nil || !found || at.Timestamp < 2000 {
		t.Errorf("the first record from 2000 on: %+v, %t, %v", at, found, err)
	}
	if names := filesOf(t, m, ".log"); len(names) != 2 || names[0] != ".1" || names[1] != "45" {
		t.Errorf("files %q", names)
	}
}

// After a power loss at any write of a replacement, the log must have either the old or the new segments, and must
// stay writable.
func TestReplace_CrashAtEveryWrite(t *testing.T) {
	for _, kind := range []vfs.CrashKind{vfs.CrashDrop, vfs.CrashRandom, vfs.CrashKeep} {
		for name, before := range map[string]func(*log.Log) error{
			"the first time":  func(*log.Log) error { return nil },
			"replaced before": func(l *log.Log) error { return errors.Join(thin(l, 0, 15), thin(l, 15, 30)) },
		} {
			seen := map[string]int{}
			for k := 0; ; k++ {
				m := newMem(uint64(k))
				o, l := segmented(t, m, 3)
				must(t, before(l))
				old := offsetsOf(t, l)
				m.CrashAfter(k)
				err := thin(l, 0, 30)
				if err == nil {
					break
				}
				if !m.Crashed() {
					t.Fatal(err)
				}
				o.FS = m.CrashWith(vfs.CrashOptions{Seed: uint64(k), Kind: kind, Garbage: true})
				l, _ = mustOpen(t, o, log.Replay{RecoveryPoint: 60})
				now := offsetsOf(t, l)
				side := "new"
				if now == old {
					side = "old"
				} else if err := thin(l, 30, 45); err != nil || !strings.Contains(now, "(") {
					t.Fatalf("%s, crash at %d: the log has %s, before %s; replaced again: %v", name, k, now, old, err)
				}
				seen[side]++
				appendBatch(t, l, 1, 50, 9000)
			}
			if seen["old"] < 5 || seen["new"] == 0 {
				t.Errorf("%s, %v: crashes have left %v", name, kind, seen)
			}
		}
	}
}

// Concurrent readers must get every remaining record, without errors, while segments are replaced.
func TestReplace_ReadersGoOn(t *testing.T) {
	m := newMem(1)
	_, l := segmented(t, m, 6)
	held, err := l.Read(0, l.End(), 1<<20, true)
	must(t, err)
	want := make([]byte, held.Length)
	must(t, vfs.ReadFull(held.Source, want, held.Position))
	var group sync.WaitGroup
	done := make(chan struct{})
	for range 4 {
		group.Go(func() {
			for {
				for at := kafka.Offset(0); at < l.End(); {
					rng, err := l.Read(at, l.End(), 300, true)
					if err != nil || rng.Source == nil {
						t.Errorf("read at %d: %+v, %v", at, rng, err)
						return
					}
					b := make([]byte, rng.Length)
					if err := vfs.ReadFull(rng.Source, b, rng.Position); err != nil || headerOf(b).BaseOffset > at {
						t.Errorf("read at %d: %v", at, err)
					}
					rng.Source.Release()
					at = rng.End
				}
				if _, _, err := l.OffsetForTimestamp(3000, l.End()); err != nil {
					t.Errorf("look up: %v", err)
				}
				select {
				case <-done:
					return
				default:
				}
			}
		})
	}
	for range 20 {
		for _, from := range []kafka.Offset{0, 30, 60} {
			must(t, thin(l, from, from+30))
			_, err := l.Sweep(1 << 60)
			must(t, err)
		}
		_, err := l.Checkpoint()
		must(t, err)
	}
	close(done)
	group.Wait()
	got := make([]byte, held.Length)
	if err := vfs.ReadFull(held.Source, got, held.Position); err != nil || !bytes.Equal(got, want) {
		t.Errorf("a range that was handed out before has other bytes: %v", err)
	}
	held.Source.Release()
	must(t, l.Close())
	mustCheck(t, m, testDir)
}

// Replace must fail with ErrChanged if a segment has changed since the rewrite began.
func TestReplace_GivesUp(t *testing.T) {
	for what, change := range map[string]func(*log.Log) error{
		"cut":        func(l *log.Log) error { return l.TruncateSuffix(40) },
		"deleted":    func(l *log.Log) error { return l.TruncatePrefix(15) },
		"replaced":   func(l *log.Log) error { return thin(l, 0, 30) },
		"began anew": func(l *log.Log) error { return l.TruncatePrefix(900) },
	} {
		m := newMem(1)
		_, l := segmented(t, m, 3)
		r, err := l.Rewrite(0, 45)
		must(t, err)
		must(t, change(l))
		want := offsetsOf(t, l)
		if err := r.Replace(); !errors.Is(err, log.ErrChanged) || offsetsOf(t, l) != want {
			t.Errorf("%s: %v, the log has %s, before %s", what, err, offsetsOf(t, l), want)
		}
		must(t, l.Close())
		mustCheck(t, m, testDir)
	}
}

// If the disk fills during a rewrite, the old segments must stay and the new files must be removed.
func TestReplace_FullDisk(t *testing.T) {
	for k := 0; ; k++ {
		m := newMem(1)
		_, l := segmented(t, m, 3)
		want, files := offsetsOf(t, l), len(filesOf(t, m, ""))
		heal := m.Inject(vfs.Fault{Op: vfs.OpWrite, After: k, Err: vfs.ErrNoSpace})
		err := thin(l, 0, 45)
		heal()
		if err == nil {
			break
		}
		if !errors.Is(err, vfs.ErrNoSpace) || l.Err() != nil || offsetsOf(t, l) != want {
			t.Fatalf("write %d: %v, the log has %s and is offline with %v", k, err, offsetsOf(t, l), l.Err())
		}
		if now := filesOf(t, m, ""); len(now) > files+2 { // the manifest and a partial copy of it may remain
			t.Errorf("write %d leaves %q", k, now)
		}
		must(t, thin(l, 0, 45))
		must(t, l.Close())
		mustCheck(t, m, testDir)
	}
}

// A lost manifest, which lists the replaced segments, is rebuilt if the files are unambiguous. If a segment is
// missing or two files overlap, the log must refuse to open and change nothing.
func TestManifest_Lost(t *testing.T) {
	const manifest = testDir + "/holdfast.manifest"
	remove := func(m *vfs.Mem) error { return m.Remove(manifest) }
	for what, c := range map[string]struct {
		spoil func(*vfs.Mem) error
		opens bool
	}{
		"missing": {remove, true},
		"damaged": {func(m *vfs.Mem) error { return m.FlipBit(manifest, 40) }, true},
		"missing, and a segment": {func(m *vfs.Mem) error {
			return errors.Join(remove(m), m.Remove(segmentFile(0, ".1.log")))
		}, false},
		"missing, and a replaced one is back": {func(m *vfs.Mem) error {
			return errors.Join(remove(m), vfs.WriteFile(m, segmentFile(15, ".log"), []byte("old")))
		}, false},
		"a segment": {func(m *vfs.Mem) error { return m.Remove(segmentFile(0, ".1.log")) }, false},
		"its header": {func(m *vfs.Mem) error { // Remove the sidecar too, or only a later read would notice.
			return errors.Join(m.FlipBit(segmentFile(0, ".1.log"), 3), m.Remove(segmentFile(0, ".1.sidecar")))
		}, false},
	} {
		m := newMem(1)
		o, l := segmented(t, m, 2)
		must(t, thin(l, 0, 30))
		want := offsetsOf(t, l)
		must(t, l.Close())
		must(t, c.spoil(m))
		before, worst := disk(t, m), logcheck.Note
		must(t, logcheck.Check(m, testDir, func(f logcheck.Finding) { worst = max(worst, f.Severity) }))
		if (worst == logcheck.Fault) == c.opens || worst == logcheck.Note {
			t.Errorf("%s: the worst that check finds is a %v", what, worst)
		}
		l, _, err := log.Open(o, log.Replay{RecoveryPoint: 45})
		if c.opens {
			must(t, err)
			if got := offsetsOf(t, l); got != want {
				t.Errorf("%s: the log has %s, before %s", what, got, want)
			}
			must(t, l.Close())
			mustCheck(t, m, testDir)
			continue
		}
		if _, corrupt := errors.AsType[*log.CorruptionError](err); !corrupt {
			t.Errorf("%s: %v", what, err)
		}
		if !bytes.Equal(before, disk(t, m)) {
			t.Errorf("%s: the refusal changed the disk", what)
		}
	}
}

// Until the first segment replacement, the files must stay in the format that older broker versions can read.
func TestManifest_OnlyAfterReplace(t *testing.T) {
	m := newMem(1)
	o, l := segmented(t, m, 4)
	must(t, l.TruncateSuffix(50))
	must(t, l.TruncatePrefix(20))
	r, err := l.Rewrite(15, 30)
	must(t, err)
	r.Abandon()
	must(t, l.Close())
	l, _ = mustOpen(t, o, log.Replay{Clean: true})
	if _, err := m.Stat(testDir + "/holdfast.manifest"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("manifest: %v", err)
	}
	version := func() byte {
		b, err := vfs.ReadFile(m, path.Join(testDir, "holdfast.identity"), 1000)
		must(t, err)
		return b[5]
	}
	if version() != 1 {
		t.Errorf("the identity has version %d", version())
	}
	must(t, thin(l, 30, 45))
	if version() != 2 {
		t.Errorf("after the first replacement the identity has version %d", version())
	}
}

// Truncates a log inside a segment that replaced others, with a power loss at every write.
func TestReplaced_CutAtEveryWrite(t *testing.T) {
	sizetest.SkipSweep(t)
	for _, kind := range []vfs.CrashKind{vfs.CrashDrop, vfs.CrashRandom, vfs.CrashKeep} {
		for _, to := range []kafka.Offset{0, 16, 30} {
			for k := 0; ; k++ {
				m := newMem(uint64(k))
				o, l := segmented(t, m, 4)
				must(t, thin(l, 0, 30))
				must(t, thin(l, 30, 60))
				old := readAll(t, l, 0)
				end, err := l.Boundary(to)
				must(t, err)
				m.CrashAfter(k)
				if err = l.TruncateSuffix(to); err != nil && !m.Crashed() {
					t.Fatal(err)
				}
				crashed := m.Crashed()
				o.FS = m.CrashWith(vfs.CrashOptions{Seed: uint64(k), Kind: kind, Garbage: true})
				l, _ = mustOpen(t, o, log.Replay{RecoveryPoint: 60})
				if now := readAll(t, l, 0); l.End() < end || !bytes.HasPrefix(old, now) || !crashed && l.End() != end {
					t.Fatalf("cut to %d, crash at %d: the log ends at %d, want %d", to, k, l.End(), end)
				}
				for range 8 {
					appendBatch(t, l, 3, 50, 9000)
				}
				must(t, l.Roll())
				_, err = l.Checkpoint()
				must(t, err)
				want := readAll(t, l, 0)
				o.FS = o.FS.(*vfs.Mem).CrashWith(vfs.CrashOptions{Seed: 1, Kind: kind})
				l, _ = mustOpen(t, o, log.Replay{RecoveryPoint: l.End()})
				if !bytes.Equal(readAll(t, l, 0), want) {
					t.Fatalf("cut to %d, crash at %d: what was appended afterwards is not what the log has", to, k)
				}
				if !crashed {
					break
				}
			}
		}
	}
}

// Salvage must drop only the records that are missing from a rewritten segment, even if the power fails at any
// point of the salvage.
func TestReplaced_Salvage(t *testing.T) {
	for what, spoil := range map[string]func(*vfs.Mem) error{
		"a file":      func(m *vfs.Mem) error { return m.Remove(segmentFile(30, ".2.log")) },
		"a batch":     func(m *vfs.Mem) error { return m.FlipBit(segmentFile(30, ".2.log"), 200) },
		"small batch": func(m *vfs.Mem) error { return m.FlipBit(segmentFile(30, ".2.log"), 141+30) },
	} {
		for k := 0; ; k++ {
			m := newMem(uint64(k))
			o, l := segmented(t, m, 5)
			must(t, thin(l, 0, 30))
			must(t, thin(l, 30, 60))
			below, above := readAll(t, l, 0), readAll(t, l, 60)
			below = below[:len(below)-len(readAll(t, l, 30))]
			must(t, l.Close())
			must(t, spoil(m))
			for _, suffix := range []string{".sidecar", ".index", ".timeindex"} { // forces a scan of the segment at startup
				must(t, m.Remove(segmentFile(30, ".2"+suffix)))
			}
			must(t, m.SyncDir(testDir))
			replay := log.Replay{RecoveryPoint: 90}
			if _, _, err := log.Open(o, replay); err == nil {
				t.Fatalf("%s: it opens", what)
			}
			m.CrashAfter(k)
			_, err := log.Salvage(o, replay, "lost", true)
			crashed := m.Crashed()
			if err != nil && !crashed {
				t.Fatal(err)
			}
			o.FS = m.CrashWith(vfs.CrashOptions{Seed: uint64(k), Garbage: true})
			if _, err := log.Salvage(o, replay, "lost", true); err != nil {
				t.Fatalf("%s, crash at %d: salvage again: %v", what, k, err)
			}
			l, _ = mustOpen(t, o, replay)
			if got := readAll(t, l, 0); !bytes.HasPrefix(got, below) || !bytes.HasSuffix(got, above) || l.End() != 90 {
				t.Fatalf("%s, crash at %d: the log has %s", what, k, offsetsOf(t, l))
			}
			if !crashed {
				break
			}
		}
	}
}

// When a segment is rebuilt from another replica, offsets missing from that replica's response must be an error,
// not be mistaken for compacted ones.
func TestRemake_NeedsEveryOffset(t *testing.T) {
	m, o, all := mendable(t)
	must(t, m.FlipBit(segmentFile(0, ".log"), int64(behind(all, 150)+70)))
	l, _ := mustOpen(t, o, log.Replay{Clean: true})
	corrupt := scrubAll(t, l)
	w, err := l.Wound(corrupt[0])
	must(t, err)
	for what, answer := range map[string][]byte{
		"the first batch is missing":     all[behind(all, 1):behind(all, 300)],
		"one in the middle is missing":   slices.Concat(all[:behind(all, 9)], all[behind(all, 10):behind(all, 300)]),
		"those of the next segment came": all[behind(all, 300):behind(all, 310)],
	} {
		r, err := l.Remake(w, compaction.PeerState{})
		must(t, err)
		if err := r.AddCopy(answer, compaction.PeerState{}); !errors.Is(err, logfile.ErrOrder) {
			t.Errorf("%s: %v", what, err)
		}
		r.Abandon()
	}
	r, err := l.Remake(w, compaction.PeerState{})
	must(t, err)
	must(t, r.AddCopy(all, compaction.PeerState{})) // batches beyond the segment are ignored
	must(t, r.Replace())
	if got := readAll(t, l, 0); !bytes.Equal(got, all) {
		t.Error("the log is not what it was")
	}
}
