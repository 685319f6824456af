package log_test

import (
	"bytes"
	"errors"
	"slices"
	"syscall"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

// send does what the sender of a response does, and returns the bytes that would have left the broker. It does not call
// Segment.Confirm, so that only the deferred verification protects them.
func (w *written) send(r log.Range) (sent []byte, err error) {
	defer r.Source.Release()
	for int64(len(sent)) < r.Length {
		n := r.Length
		if r.Deferred != nil {
			if n, _, err = r.Deferred.Next(); err != nil {
				return sent, err
			}
		}
		piece := make([]byte, n)
		must(w.t, vfs.ReadFull(r.Source, piece, r.Position+int64(len(sent))))
		sent = append(sent, piece...)
	}
	return sent, nil
}

// readDeferred reads about 40 batches, and requires that their verification is deferred.
func (w *written) readDeferred(from kafka.Offset) log.Range {
	w.t.Helper()
	r, err := w.l.ReadDeferred(from, 100, 405_000, true)
	if err != nil || r.Deferred == nil {
		w.t.Fatalf("the read is not deferred: %+v, %v", r, err)
	}
	return r
}

// consume reads from an offset until the log ends or Read fails. Every complete range must hold the written batches.
func (w *written) consume(from kafka.Offset) (reached kafka.Offset, lateFailures int) {
	w.t.Helper()
	for from < 100 && lateFailures < 3 {
		r, err := w.l.ReadDeferred(from, 100, 405_000, true)
		if err != nil {
			break
		}
		sent, err := w.send(r)
		if !bytes.HasPrefix(slices.Concat(w.data[from:]...), sent) {
			w.t.Fatalf("wrong bytes were sent from offset %d", from)
		}
		if err != nil {
			lateFailures++
			continue
		}
		if r.Base != from || r.End > 100 || !bytes.Equal(sent, slices.Concat(w.data[from:r.End]...)) {
			w.t.Fatalf("the read from offset %d has the wrong bounds: %+v", from, r)
		}
		from = r.End
	}
	return from, lateFailures
}

func TestReadDeferred_LeavesTheRecordsOnTheDisk(t *testing.T) {
	eachWritten(t, func(w *written) {
		w.evict()
		repair := w.m.Inject(vfs.Fault{Op: vfs.OpRead, Path: "*.log", From: w.spans[5].Position, To: w.spans[35].Position})
		w.readDeferred(0).Source.Release()
		repair()
		if reached, failures := w.consume(0); reached != 100 || failures != 0 {
			w.t.Errorf("reached offset %d after %d failures", reached, failures)
		}
	})
}

// The first read begins at batch 10 and ends before batch 50, so these headers decide its bounds.
func TestReadDeferred_CorruptionFailsOnceAndIsNeverSent(t *testing.T) {
	for _, batch := range []int{10, 49, 50} {
		for _, at := range []int64{6, 7, 11, 26, 5000} { // base offset (twice), length, last offset delta, a record
			eachWritten(t, func(w *written) {
				w.evict()
				must(w.t, w.m.FlipBit(segmentFile(0, ".log"), w.spans[batch].Position+at))
				reached, failures := w.consume(10)
				if int(reached) != batch || failures > 1 || len(w.l.Wounds()) != 1 {
					w.t.Errorf("batch %d, byte %d: reached %d after %d failures; found %+v", batch, at, reached, failures, w.l.Wounds())
				}
			})
		}
	}
}

func TestReadDeferred_CorruptionIsReportedWithoutAnotherRead(t *testing.T) {
	eachWritten(t, func(w *written) {
		var reported []error
		w.l.OnDamage(func(err error) { reported = append(reported, err) })
		w.evict()
		must(w.t, w.m.FlipBit(segmentFile(0, ".log"), w.spans[20].Position+5000))
		if _, err := w.send(w.readDeferred(10)); err == nil || len(reported) != 1 || !errors.Is(err, reported[0]) {
			w.t.Errorf("the sender got %v, and %v was reported; want the corruption in both", err, reported)
		}
	})
}

func TestReadDeferred_LastingReadErrorFailsOnce(t *testing.T) {
	eachWritten(t, func(w *written) {
		w.evict()
		defer w.m.Inject(vfs.Fault{Op: vfs.OpRead, Path: "*.log", From: w.spans[30].Position, To: w.spans[31].Position,
			Err: syscall.ENXIO})()
		if reached, failures := w.consume(0); reached > 30 || failures != 1 {
			w.t.Errorf("reached offset %d after %d failures", reached, failures)
		}
	})
}

func TestReadDeferred_HeaderThatIsRepairedMeanwhileMisleadsNobody(t *testing.T) {
	eachWritten(t, func(w *written) {
		w.evict()
		flipOffset := func() { must(w.t, w.m.FlipBit(segmentFile(0, ".log"), w.spans[40].Position+7)) }
		flipOffset()
		r := w.readDeferred(0)
		flipOffset()
		if _, err := w.send(r); r.End != 41 || !errors.Is(err, log.ErrChanged) {
			w.t.Errorf("40 batches that claim to end at offset %d: %v", r.End, err)
		}
		if reached, _ := w.consume(41); reached != 100 {
			w.t.Errorf("reached offset %d", reached)
		}
	})
}

func TestReadDeferred_OutlivesChangesOfTheLog(t *testing.T) {
	for name, change := range map[string]func(*written){
		"append":     func(w *written) { appendBatch(w.t, w.l, 1, 100, 1000) },
		"truncation": func(w *written) { must(w.t, w.l.TruncateSuffix(80)) },
		"deletion": func(w *written) {
			must(w.t, w.l.Roll())
			_, err := w.l.Checkpoint()
			must(w.t, errors.Join(err, w.l.SetStart(100)))
			if deleted, err := w.l.Retain(1000, 100); err != nil || len(deleted) == 0 {
				w.t.Fatalf("nothing was deleted: %v", err)
			}
		},
	} {
		eachWritten(t, func(w *written) {
			w.evict()
			r := w.readDeferred(10)
			change(w)
			if sent, err := w.send(r); err != nil || !bytes.Equal(sent, slices.Concat(w.data[10:50]...)) {
				w.t.Errorf("%s: %d bytes were sent: %v", name, len(sent), err)
			}
		})
	}
}

// Nobody verifies corrupt batches below the log start, so they must not be sent to a reader who came earlier.
func TestConfirm_RefusesCorruptBatchesThatWereDeletedMeanwhile(t *testing.T) {
	eachWritten(t, func(w *written) {
		w.evict()
		w.alter(20)
		r := w.readDeferred(0)
		defer r.Source.Release()
		must(w.t, w.l.SetStart(21))
		_, _ = w.l.Wound(&log.CorruptionError{File: r.Source.Name(), Position: w.spans[20].Position}) // as a scrub would
		if err := r.Source.Confirm(r.Position, r.Length); err == nil {
			w.t.Error("the corrupt batch may be sent")
		}
	})
}
