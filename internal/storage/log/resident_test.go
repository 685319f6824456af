package log_test

import (
	"bytes"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

// written is a log of 100 batches of 10 KB that is synced, is in the page cache, and has been read once.
type written struct {
	t     *testing.T
	m     *vfs.Mem
	l     *log.Log
	spans []log.Span
	data  [][]byte
}

// eachWritten runs a test once for each state that a segment can be in.
func eachWritten(t *testing.T, test func(*written)) {
	reopen := func(w *written) {
		must(w.t, w.l.Close())
		var err error
		w.l, _, err = log.Open(testOptions(w.m), log.Replay{Clean: true})
		must(w.t, err)
	}
	seal := func(w *written) {
		must(w.t, w.l.Roll())
		_, err := w.l.Checkpoint()
		must(w.t, err)
	}
	for name, shape := range map[string]func(*written){
		"open":                 func(*written) {},
		"closed":               func(w *written) { must(w.t, w.l.Roll()) },
		"sealed":               seal,
		"open, of a last run":  reopen,
		"sealed by a last run": func(w *written) { seal(w); reopen(w) },
		"without its sidecar":  func(w *written) { seal(w); must(w.t, w.m.Remove(segmentFile(0, logfile.SuffixSidecar))) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &written{t: t, m: newMem(1)}
				var err error
				w.l, err = log.Create(testOptions(w.m))
				must(t, err)
				defer func() { w.l.Discard() }()
				for range 100 {
					span, data := appendBatch(t, w.l, 1, 10_000, 1000)
					w.spans, w.data = append(w.spans, span), append(w.data, data)
				}
				must(t, w.l.Sync())
				shape(w)
				readAll(t, w.l, 0)
				test(w)
			})
		})
	}
}

// evict waits briefly and then drops the segment from the page cache.
func (w *written) evict() {
	<-time.After(50 * time.Millisecond)
	must(w.t, w.m.Evict(segmentFile(0, ".log")))
}

// alter flips a bit near the end of a batch.
func (w *written) alter(batch int) {
	must(w.t, w.m.FlipBit(segmentFile(0, ".log"), w.spans[batch].Position+w.spans[batch].Length-5))
}

// wantAllBut reads every batch. Only the batch `altered` may fail as corrupt, and all others must match what was
// written.
func (w *written) wantAllBut(altered int) {
	w.t.Helper()
	for i, want := range w.data {
		r, err := w.l.Read(kafka.Offset(i), kafka.Offset(i+1), 1<<20, true)
		if _, isCorrupt := errors.AsType[*log.CorruptionError](err); isCorrupt && i == altered {
			continue
		}
		must(w.t, err)
		got := make([]byte, r.Length)
		must(w.t, vfs.ReadFull(r.Source, got, r.Position))
		r.Source.Release()
		if !bytes.Equal(got, want) {
			w.t.Fatalf("batch %d is served with other bytes than were written", i)
		}
	}
}

// Data that comes from the disk must be verified each time, even if readahead for batch 49 has already brought
// batch 50 into the page cache.
func TestRead_WhatComesFromTheDiskIsVerifiedEachTime(t *testing.T) {
	eachWritten(t, func(w *written) {
		w.evict()
		w.wantAllBut(-1)
		w.evict()
		w.alter(50)
		w.wantAllBut(50)
		w.evict()
		w.wantAllBut(50)
		corruptRanges := w.l.Wounds()
		if len(corruptRanges) != 1 || corruptRanges[0].From != 50 || corruptRanges[0].To != 51 {
			w.t.Fatalf("wounds: %+v", corruptRanges)
		}
		must(w.t, w.l.Heal(&corruptRanges[0], w.data[50]))
		w.wantAllBut(-1)
	})
}

func TestRead_WhatAnotherReaderBroughtBackIsVerified(t *testing.T) {
	eachWritten(t, func(w *written) {
		held, err := w.l.Read(0, 1, 0, true)
		must(w.t, err)
		defer held.Source.Release()
		w.evict()
		w.alter(50)
		must(w.t, vfs.ReadFull(held.Source, make([]byte, 1), w.spans[45].Position))
		if _, err := w.l.Read(50, 51, 1<<20, true); err == nil {
			w.t.Error("the altered batch is served")
		}
	})
}

func TestRead_WhatAnotherProgramBroughtBackIsVerifiedAfterFiveMinutes(t *testing.T) {
	eachWritten(t, func(w *written) {
		w.evict()
		w.alter(50)
		_, err := vfs.ReadFile(w.m, segmentFile(0, ".log"), 1<<20)
		must(w.t, err)
		<-time.After(5 * time.Minute)
		w.wantAllBut(50)
	})
}

func TestRead_WhatAnAppendBroughtBackIsVerified(t *testing.T) {
	for _, journaled := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := &written{t: t, m: newMem(1)}
			o := testOptions(w.m)
			o.Config.Journaled = journaled
			var err error
			w.l, err = log.Create(o)
			must(t, err)
			defer w.l.Discard()
			add := func() {
				span, data := appendBatch(t, w.l, 1, 100, 1000)
				w.spans, w.data = append(w.spans, span), append(w.data, data)
				must(t, w.l.Sync())
			}
			add()
			w.evict()
			w.alter(0)
			add()
			w.wantAllBut(0)
		})
	}
}

func TestConfirm_WhatLeftMemoryAfterTheReadIsVerified(t *testing.T) {
	eachWritten(t, func(w *written) {
		held, err := w.l.Read(0, 100, 1<<20, true)
		must(w.t, err)
		defer held.Source.Release()
		w.evict()
		must(w.t, held.Source.Confirm(held.Position, held.Length))
		w.evict()
		w.alter(50)
		if err := held.Source.ReadConfirmed(make([]byte, 3000), w.spans[51].Position-3000); err == nil || len(w.l.Wounds()) != 1 {
			w.t.Errorf("the altered bytes are sent: %v, wounds %+v", err, w.l.Wounds())
		}
	})
}

func TestRead_WhatStayedInMemoryIsNotRead(t *testing.T) {
	eachWritten(t, func(w *written) {
		<-time.After(time.Minute)
		defer w.m.Inject(vfs.Fault{Op: vfs.OpRead, Path: "*.log"})()
		w.wantWholeRead()
	})
}

// evictTwoSpots leaves the segment in the page cache, except for pages in the batches 25 to 29 and 75 to 79.
func (w *written) evictTwoSpots() {
	w.evict()
	f, err := w.m.OpenFile(segmentFile(0, ".log"), 0)
	must(w.t, err)
	defer f.Close()
	for _, batches := range [][2]int{{0, 12}, {30, 62}, {80, 99}} { // The file system reads 13 batches ahead.
		from, to := w.spans[batches[0]].Position, w.spans[batches[1]].Position
		must(w.t, vfs.ReadFull(f, make([]byte, to-from), from))
	}
}

// wantWholeRead reads all batches with one call.
func (w *written) wantWholeRead() {
	w.t.Helper()
	r, err := w.l.Read(0, 100, 1<<20, true)
	must(w.t, err)
	defer r.Source.Release()
	must(w.t, r.Source.Confirm(r.Position, r.Length))
	if r.End != 100 {
		w.t.Errorf("the read ends at %d", r.End)
	}
}

func TestRead_WhatLiesAroundEvictedPagesIsNotVerifiedAgain(t *testing.T) {
	eachWritten(t, func(w *written) {
		w.evictTwoSpots()
		for _, batch := range []int{5, 50, 95} {
			at := w.spans[batch].Position
			defer w.m.Inject(vfs.Fault{Op: vfs.OpRead, Path: "*.log", From: at, To: at + 1})()
		}
		w.wantWholeRead()
	})
}

func TestRead_WhatWasEvictedInSpotsIsVerified(t *testing.T) {
	for _, altered := range []int{26, 28, 76, 78} {
		eachWritten(t, func(w *written) {
			w.evictTwoSpots()
			w.alter(altered)
			r, err := w.l.Read(0, 100, 1<<20, true)
			must(w.t, err)
			r.Source.Release()
			if r.End > kafka.Offset(altered) {
				w.t.Errorf("the read ends at %d, after the altered batch %d", r.End, altered)
			}
			w.wantAllBut(altered)
		})
	}
}

func TestRead_SmallBatchesAreVerifiedWithFewReads(t *testing.T) {
	eachWritten(t, func(w *written) {
		w.evict()
		w.wantWholeRead() // This read finds out whether the segment has a sidecar.
		w.evict()
		defer w.m.Inject(vfs.Fault{Op: vfs.OpRead, Path: "*.log", After: 25})()
		w.wantWholeRead()
	})
}
