package logcheck

import (
	"errors"
	"fmt"

	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/logfile"
)

// receiptCheck counts again what the receipt of the last round of compaction has counted.
type receiptCheck struct {
	stated compaction.Summary
	found  compaction.Tally
	gap    bool // records were given up, perhaps since
}

// readReceipt reads the ledger of a log that has one.
func (c *check) readReceipt() error {
	if !c.id.Compacted {
		return nil
	}
	x, err := logfile.ReadLedger(c.fsys, c.dir, c.id.Key)
	if _, bad := errors.AsType[*logfile.CorruptionError](err); bad {
		c.add(KindReceipt, Warning, logfile.NameLedger, 0, err)
		return nil
	}
	c.receipt.stated = x.Last
	return err
}

func (r *receiptCheck) note(h *record.Header) {
	if h.End() > r.stated.From && h.End() <= r.stated.To {
		r.found.AddBatch(h)
		r.gap = r.gap || h.IsGap()
	}
}

// checkReceipt compares, unless the files have changed since for a good reason.
func (c *check) checkReceipt() {
	r := &c.receipt
	if s := r.stated; s.Stands && !r.gap && c.bounds.Start <= s.From && (s.Records != r.found.Records || s.Sum != r.found.Sum) {
		c.add(KindReceipt, Fault, logfile.NameLedger, 0, fmt.Errorf("compaction left %d records with the sum %016x in [%d, %d), "+
			"and there are %d with the sum %016x: %w", s.Records, s.Sum, s.From, s.To, r.found.Records, r.found.Sum, logfile.ErrContent))
	}
}
