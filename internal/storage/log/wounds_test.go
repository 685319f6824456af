package log_test

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

// served reads everything that a consumer can get, stepping over what is refused, and returns
// the first offsets of its batches.
func served(t *testing.T, l *log.Log, all []byte) (bases []kafka.Offset, refused int) {
	t.Helper()
	for at := l.Start(); at < l.End(); {
		r, err := l.Read(at, l.End(), 3000, true)
		if _, rot := errors.AsType[*log.CorruptionError](err); rot {
			refused++
			at++
			continue
		}
		must(t, err)
		if r.Length == 0 {
			t.Fatalf("nothing to read at %d of %d", at, l.End())
		}
		got := make([]byte, r.Length)
		must(t, vfs.ReadFull(r.Source, got, r.Position))
		if r.Source.Confirm(r.Position, r.Length) != nil {
			t.Errorf("[%d, %d) is read, and not sound", r.Base, r.End)
		}
		r.Source.Release()
		if !bytes.HasPrefix(copyOf(t, all, at, len(all)), got) {
			t.Fatalf("wrong bytes are served from [%d, %d)", r.Base, r.End)
		}
		for ; len(got) > 0; got = got[headerOf(got).Size():] {
			bases = append(bases, headerOf(got).BaseOffset)
		}
		at = r.End
	}
	return bases, refused
}

// TestRead_NothingThatIsKnownToBeWrong: a byte changes behind the back of a process that has
// written or verified it. From the moment at which somebody meets it nobody gets it, in
// whatever life of the segment; all other batches are served; and it can be mended.
func TestRead_NothingThatIsKnownToBeWrong(t *testing.T) {
	lives := map[string]func(*testing.T, *log.Log, log.Options) *log.Log{
		"being written": func(_ *testing.T, l *log.Log, _ log.Options) *log.Log { return l },
		"closed": func(t *testing.T, l *log.Log, _ log.Options) *log.Log {
			must(t, l.Roll())
			return l
		},
		"sealed": func(t *testing.T, l *log.Log, _ log.Options) *log.Log {
			must(t, l.Roll())
			_, err := l.Checkpoint()
			must(t, err)
			return l
		},
		"of another process": func(t *testing.T, l *log.Log, o log.Options) *log.Log {
			must(t, l.Close())
			l, _ = mustOpen(t, o, log.Replay{Clean: true})
			return l
		},
		"sealed by another process": func(t *testing.T, l *log.Log, o log.Options) *log.Log {
			must(t, l.Roll())
			must(t, l.Close())
			l, _ = mustOpen(t, o, log.Replay{Clean: true})
			return l
		},
	}
	for life, next := range lives {
		t.Run(life, func(t *testing.T) {
			m := newMem(4)
			o := testOptions(m)
			o.Config.IndexIntervalBytes = 5000
			l, err := log.Create(o)
			must(t, err)
			for n := range 600 {
				appendBatch(t, l, 1+n%3, 100+n%50, kafka.Timestamp(1000+10*n))
			}
			all := readAll(t, l, 0)
			l = next(t, l, o)
			if _, refused := served(t, l, all); refused > 0 { // all of it has been verified
				t.Fatal("records are refused")
			}
			at := behind(all, 200)
			bad := headerOf(all[at:])
			held, err := l.Read(bad.BaseOffset, l.End(), 3000, true)
			must(t, err)
			before, err := l.Read(0, bad.BaseOffset, 3000, true)
			must(t, err)
			must(t, m.FlipBit(segmentFile(0, ".log"), int64(at)+80))

			_, _, err = l.OffsetForTimestamp(3000, l.End()) // it looks into that batch
			rot, ok := errors.AsType[*log.CorruptionError](err)
			if !ok {
				t.Fatalf("the look-up finds no rot: %v", err)
			}
			if held.Source.Confirm(held.Position, held.Length) == nil || before.Source.Confirm(before.Position, before.Length) != nil {
				t.Error("a range that was handed out before holds it, and may be sent; or one that does not may not")
			}
			held.Source.Release()
			before.Source.Release()
			bases, refused := served(t, l, all)
			if len(bases) != 599 || slices.Contains(bases, bad.BaseOffset) || refused != int(bad.Count) {
				t.Errorf("%d of 600 batches are served, and %d records refused of one of %d", len(bases), refused, bad.Count)
			}
			if w := l.Wounds(); len(w) != 1 || w[0].From != bad.BaseOffset || w[0].To != bad.End() {
				t.Errorf("known to be wrong: %+v, want %d", w, bad.BaseOffset)
			}
			if found, ok, err := l.OffsetForTimestamp(4000, l.End()); err != nil || !ok || found.Timestamp != 4000 {
				t.Errorf("a look-up behind it: %+v, %v, %v", found, ok, err)
			}
			if _, _, err := l.OffsetForTimestamp(3000, l.End()); err == nil {
				t.Error("the look-up answers without the record that it looks for")
			}
			if n := mend(t, l, rot, all, 1<<20); n == 0 {
				t.Error("nothing is mended")
			}
			if bases, _ := served(t, l, all); len(bases) != 600 || len(l.Wounds()) > 0 {
				t.Errorf("%d of 600 batches are served when it is mended, and %v is known", len(bases), l.Wounds())
			}
			must(t, l.Close())
		})
	}
}
