package logcheck

import (
	"errors"
	"fmt"

	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/logfile"
)

// compactionCheck recounts the batches that the last compaction round kept, for comparison with the counts that the
// round stored.
type compactionCheck struct {
	stated compaction.Summary
	found  compaction.Tally
	gap    bool // true if the range has a gap for lost records, which may be newer than the round
}

// readCompaction loads the summary of the last compaction round, if the log has a compaction ledger.
func (c *check) readCompaction() error {
	if !c.id.Compacted {
		return nil
	}
	x, err := logfile.ReadLedger(c.fsys, c.dir, c.id.Key)
	if _, bad := errors.AsType[*logfile.CorruptionError](err); bad {
		c.add(KindReceipt, Warning, logfile.NameLedger, 0, err)
		return nil
	}
	c.compacted.stated = x.Last
	return err
}

func (r *compactionCheck) note(h *record.Header) {
	if h.End() > r.stated.From && h.End() <= r.stated.To {
		r.found.AddBatch(h)
		r.gap = r.gap || h.IsGap()
	}
}

// checkCompaction compares the segments with the stored summary of the last compaction round. The check is skipped
// if the segments were legitimately changed since that round.
func (c *check) checkCompaction() {
	r := &c.compacted
	if s := r.stated; s.Current && !r.gap && c.bounds.Start <= s.From && (s.Records != r.found.Records || s.Sum != r.found.Sum) {
		c.add(KindReceipt, Fault, logfile.NameLedger, 0, fmt.Errorf("compaction left %s with the sum %016x in [%d, %d), "+
			"and there are %d with the sum %016x: %w",
			units.Plural(s.Records, "record"), s.Sum, s.From, s.To, r.found.Records, r.found.Sum, logfile.ErrContent))
	}
}
