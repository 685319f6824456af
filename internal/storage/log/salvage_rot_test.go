package log_test

import (
	"bytes"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
)

// TestSalvage_OnlyWhatIsWrong: one wrong byte costs the batch that has it, however small that
// is, and whatever its records look like: they may hold batches of another log.
func TestSalvage_OnlyWhatIsWrong(t *testing.T) {
	small := func(base kafka.Offset) []byte { return batchOf(base, 0, 1, 1, 1000, nil) }
	holding := func(bases ...kafka.Offset) func(kafka.Offset) []byte {
		return func(base kafka.Offset) []byte {
			value := []byte("a copy: ")
			for _, of := range bases {
				value = append(value, batchOf(of, 0, 2, 50, 1000, nil)...)
			}
			b := record.NewBuilder(record.Options{BaseOffset: base})
			b.Append(1000, nil, append(value, " ends"...))
			out, err := b.Build(nil)
			must(t, err)
			return out
		}
	}
	for what, c := range map[string]struct {
		bad  func(kafka.Offset) []byte
		flip int // a byte of it
	}{
		"of the smallest":                        {bad: small, flip: 62},
		"a length of the smallest":               {bad: small, flip: 10},
		"beside a batch of an older log":         {bad: holding(3), flip: 62},
		"beside a batch of a newer log":          {bad: holding(1 << 40), flip: 62},
		"beside several":                         {bad: holding(3, 500, 1<<40), flip: 62},
		"a length, with a batch of an older log": {bad: holding(3), flip: 10},
		"a length, with a batch of a newer log":  {bad: holding(1 << 40), flip: 10},
		"a length, with several":                 {bad: holding(3, 500, 1<<40), flip: 10},
	} {
		t.Run(what, func(t *testing.T) {
			m := newMem(4)
			o := testOptions(m)
			l, err := log.Create(o)
			must(t, err)
			at, lost := int64(0), kafka.Offset(0)
			for n := range 100 {
				data := small(l.End())
				if n == 50 {
					lost = l.End()
					data = c.bad(lost)
				}
				_, err := l.Append(data, headersOf(data), 1000)
				must(t, err)
				if n < 50 {
					at += int64(len(data))
				}
			}
			all, end := readAll(t, l, 0), l.End()
			must(t, l.Close())
			must(t, m.FlipBit(segmentFile(0, ".log"), at+int64(c.flip)))
			must(t, m.Remove(testDir+"/holdfast.state")) // so that all of it is read
			replay := log.Replay{RecoveryPoint: end}
			told, err := log.Salvage(o, replay, "a bad disk", false)
			must(t, err)
			if want := (log.Losses{{From: lost, To: lost + 1}}); told.String() != want.String() {
				t.Errorf("it lacks %v, want %v", told, want)
			}
			_, err = log.Salvage(o, replay, "a bad disk", true)
			must(t, err)
			l, _ = mustOpen(t, o, replay)
			if l.End() != end {
				t.Errorf("it ends at %d, want %d", l.End(), end)
			}
			kept := 0
			for got := readAll(t, l, 0); len(got) > 0; got = got[headerOf(got).Size():] {
				h := headerOf(got)
				if h.IsGap() {
					continue
				}
				kept++
				if i := bytes.Index(all, got[:h.Size()]); i < 0 || h.BaseOffset >= end {
					t.Errorf("batch [%d, %d) was never written", h.BaseOffset, h.End())
				}
			}
			if kept != 99 {
				t.Errorf("%d of 99 right batches are left", kept)
			}
			must(t, l.Close())
			mustCheck(t, m, testDir)
		})
	}
}

// TestSalvage_ManyOffsets: more offsets may be missing than a batch or a segment can span.
func TestSalvage_ManyOffsets(t *testing.T) {
	m := newMem(4)
	o := testOptions(m)
	l, err := log.Create(o)
	must(t, err)
	appendBatch(t, l, 3, 100, 1000)
	must(t, l.Close())
	const end = 5_000_000_000
	replay := log.Replay{RecoveryPoint: end}
	lost, err := log.Salvage(o, replay, "somebody used rm", true)
	must(t, err)
	if lost.String() != "offsets 3 to 4999999999" {
		t.Errorf("it lacks %v", lost)
	}
	l, _ = mustOpen(t, o, replay)
	if l.Start() != 0 || l.End() != end {
		t.Errorf("it holds [%d, %d)", l.Start(), l.End())
	}
	appendBatch(t, l, 3, 100, 1000)
	for at, got := kafka.Offset(0), readAll(t, l, 0); len(got) > 0; got = got[headerOf(got).Size():] {
		if h := headerOf(got); h.BaseOffset != at {
			t.Fatalf("batch [%d, %d) follows %d", h.BaseOffset, h.End(), at)
		}
		at = headerOf(got).End()
	}
	must(t, l.Close())
	l, _ = mustOpen(t, o, log.Replay{Clean: true})
	must(t, l.Close())
	mustCheck(t, m, testDir)
}

// TestSalvage_Crash: whenever the power goes, another attempt loses nothing more.
func TestSalvage_Crash(t *testing.T) {
	for k := 0; ; k++ {
		m := newMem(4)
		o := testOptions(m)
		l, err := log.Create(o)
		must(t, err)
		var wrong []int64
		at := int64(0)
		for n := range 100 {
			size := 1
			if n == 60 {
				size = 500
			}
			if n == 30 || n == 60 || n == 80 {
				wrong = append(wrong, at+62)
			}
			span, _ := appendBatch(t, l, 1, size, 1000)
			at += span.Length
		}
		all := readAll(t, l, 0)
		must(t, l.Close())
		for _, position := range wrong {
			must(t, m.FlipBit(segmentFile(0, ".log"), position))
		}
		must(t, m.Remove(testDir+"/holdfast.state"))
		must(t, m.SyncDir(testDir))
		replay := log.Replay{RecoveryPoint: 100}
		m.CrashAfter(k)
		_, err = log.Salvage(o, replay, "a bad disk", true)
		done := err == nil && !m.Crashed()
		m = m.Crash(uint64(k))
		o.FS = m
		if _, err = log.Salvage(o, replay, "a bad disk", true); err != nil {
			t.Fatalf("crash %d: %v", k, err)
		}
		l, _ = mustOpen(t, o, replay)
		kept := 0
		for got := readAll(t, l, 0); len(got) > 0; got = got[headerOf(got).Size():] {
			if h := headerOf(got); !h.IsGap() {
				kept++
				if !bytes.Contains(all, got[:h.Size()]) {
					t.Errorf("crash %d: batch %d is another one", k, h.BaseOffset)
				}
			}
		}
		if kept != 97 || l.Start() != 0 || l.End() != 100 {
			t.Errorf("crash %d: %d of 97 right batches are left in [%d, %d)", k, kept, l.Start(), l.End())
		}
		must(t, l.Close())
		if done {
			return
		}
	}
}
