package logcheck

import (
	"errors"
	"fmt"
	"io/fs"

	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
)

// transactionsCheck compares the stored transaction index of a segment with an index rebuilt from the batches.
type transactionsCheck struct {
	stored  logfile.TransactionList
	covered logfile.Covered
	readErr error // the error from reading the index file, or nil

	made     logfile.TransactionIndex
	any      bool // true if the segment has a transactional batch
	compared bool // true if a batch ended exactly where the index file's coverage ends
	differs  bool
}

func (t *transactionsCheck) load(s *segmentCheck) error {
	t.stored, t.covered, t.readErr = logfile.ReadTransactions(s.fsys, s.Path(s.dir, logfile.SuffixTransactions))
	if _, bad := errors.AsType[*logfile.CorruptionError](t.readErr); t.readErr != nil && !bad && !errors.Is(t.readErr, fs.ErrNotExist) {
		return fmt.Errorf("check log: %w", t.readErr)
	}
	return nil
}

// note adds the next batch, which ends at the file position `end`, to the rebuilt index. The two indexes are
// compared where the file's coverage ends, because the file of the active segment may cover only the first batches.
func (t *transactionsCheck) note(h *record.Header, batch []byte, end int64) {
	t.any = t.any || h.Attributes.Transactional()
	t.made.Note(h, batch)
	if t.readErr == nil && end == t.covered.Size && h.End() == t.covered.End {
		t.compared, t.differs = true, !t.stored.Equal(t.made.List())
	}
}

// finish reports the findings about the transaction index. The parameter `whole` is true if every batch of the
// segment was readable.
func (t *transactionsCheck) finish(s *segmentCheck, whole bool) {
	add := func(severity Severity, cause error) {
		s.add(KindTransactions, severity, s.SegmentName.File(logfile.SuffixTransactions), 0, cause)
	}
	missing := errors.Is(t.readErr, fs.ErrNotExist)
	switch {
	case t.any && s.side != nil && !s.side.Transactional:
		add(Fault, fmt.Errorf("the segment has transactions, and its sidecar says that it has none: %w", logfile.ErrContent))
	case missing && t.any:
		add(Warning, fmt.Errorf("%w; the broker rebuilds it", logfile.ErrMissing))
	case missing:
	case t.readErr != nil:
		add(s.severity(), t.readErr)
	case t.differs:
		add(Fault, fmt.Errorf("lists other transactions than the batches have; delete it, and the broker rebuilds it: %w",
			logfile.ErrContent))
	case t.covered.Key != s.id.Key || t.covered.Base != s.Base || whole && !t.compared || s.side != nil && t.covered.Size != s.size:
		add(s.severity(), fmt.Errorf("covers [%d, %d) in %d bytes, the segment has [%d, %d) in %d: %w",
			t.covered.Base, t.covered.End, t.covered.Size, s.Base, s.known.end, s.size, logfile.ErrContent))
	}
}
