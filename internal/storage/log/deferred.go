package log

import (
	"fmt"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
)

// A consumer's response can hold tens of megabytes from the disk. Verifying all of them before the first byte is sent
// would make disk and network take turns, so the sender verifies them step by step (decisions/0076).

const (
	// deferAbove is the size up to which a range is always verified at once.
	deferAbove = logfile.BlockSize
	// deferredStep is the most bytes that are verified before they are sent.
	deferredStep = 1 << 20
)

// Deferred is the outstanding verification of a Range. It is not safe for concurrent use, and the Range's Source must
// stay retained.
type Deferred struct {
	read     reading
	rng      Range
	verified int64 // the file position up to which bytes may be sent
}

// ReadDeferred is like Read, but may leave the verification of a large range to the caller. If Range.Deferred is set,
// the caller may send only the bytes that Deferred.Next has verified. The range's bounds are certain only once all its
// bytes are verified, so the receiver must discard an incomplete range.
func (l *Log) ReadDeferred(from, upTo kafka.Offset, maxBytes int, minOne bool) (Range, error) {
	return l.read(readRequest{from: from, upTo: upTo, maxBytes: int64(maxBytes), minOne: minOne, mayDefer: true})
}

// shouldDefer reports whether the verification of the range is left to its sender.
func (r *reading) shouldDefer(rng Range) bool {
	switch {
	case !r.mayDefer || rng.Length <= deferAbove || r.s.failedLate.Load():
		return false
	case rng.Base > r.from || rng.End <= r.from || rng.End > r.bound: // A header is corrupt.
		return false
	}
	return !r.s.beforeRead(r.walked, r.checkedEnd(rng)) && !r.mayPassEmpty(rng)
}

// mayPassEmpty reports whether PassEmpty could change the range. It skips batches by their headers, which must be verified
// before that.
func (r *reading) mayPassEmpty(rng Range) bool {
	if rng.Base < r.l.CompactionState().SupersedeEnd {
		return true
	}
	rng.Source = r.s
	passed := rng
	return r.sparse && (r.l.settings().HasFillers || passed.skipEmpty(r.from, false) != nil || passed != rng)
}

// Next verifies the next bytes of the range, and returns their number, which is 0 at the end. The result `waited` is
// as in Range. After an error the rest must not be sent, and the next read of this segment reports the problem.
func (d *Deferred) Next() (n int64, waited time.Duration, err error) {
	r, end := &d.read, d.rng.Position+d.rng.Length
	step := Range{Position: d.verified, Length: min(deferredStep, end-d.verified), Cold: d.rng.Cold}
	if step.Length == 0 {
		return 0, 0, nil
	}
	from, to := step.Position, step.Position+step.Length
	isLast := to == end
	if from == d.rng.Position {
		from = r.walked
	}
	if isLast {
		to = r.checkedEnd(d.rng)
	}
	if err = r.check(&step, from, to); err == nil && isLast {
		err = d.confirmBounds()
	}
	if err != nil {
		r.s.failedLate.Store(true)
		r.l.takeDown(err)
		return 0, 0, err
	}
	d.verified += step.Length
	return step.Length, step.Waited, nil
}

// confirmBounds locates the range a second time, and then lets later reads begin at its end. The verification alone does
// not prove the bounds, because a header that was corrupt during the read may have been repaired since.
func (d *Deferred) confirmBounds() error {
	r := &d.read
	start, base, err := r.first()
	if err != nil {
		return err
	}
	again, err := r.rangeFrom(r.s, start, base)
	if err != nil {
		return err
	}
	if again.Cold = d.rng.Cold; again != d.rng {
		return fmt.Errorf("send segment %s from offset %d: %w", r.s.name, r.from, ErrChanged)
	}
	r.rememberEnd(d.rng)
	return nil
}
