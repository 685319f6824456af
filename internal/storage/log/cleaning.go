package log

import (
	"fmt"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/permit"
)

// Layout fills in the log start offset, the segments and the compaction ledger of the view v. It returns an error
// if the log is closed or offline.
func (l *Log) Layout(v *compaction.View) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.layoutLocked(v)
	return l.usableLocked()
}

func (l *Log) layoutLocked(v *compaction.View) {
	v.Start, v.Ledger, v.Segments = l.mu.start, l.Ledger(), v.Segments[:0]
	if c := l.settings(); c.RetentionBytes >= 0 {
		v.CopyEnd = c.CopyEnd
	}
	for _, s := range l.mu.segments {
		v.Segments = append(v.Segments, compaction.Segment{Base: s.base, End: s.end, Size: s.size, Begun: s.firstAppend,
			Newest: s.ageFromLocked(v.Now)})
	}
}

// uncountedLocked returns the bytes that do not count against retention.bytes because compaction is pending. It
// treats every record as committed, which exempts more bytes and so errs towards keeping data.
func (l *Log) uncountedLocked(c *Config, now kafka.Timestamp) int64 {
	v := compaction.View{HighWatermark: l.mu.end, LastStable: l.mu.end, Now: now}
	l.layoutLocked(&v)
	return compaction.Uncounted(v, c.Compaction)
}

// Retryable returns, for each known producer, the last offset of the oldest batch that the producer may still
// retry.
func (l *Log) Retryable() map[kafka.ProducerID]kafka.Offset {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.table.Repeatable()
}

// Cleaning is the log's handle for one compaction round. The handle holds no resources and need not be closed. Its
// methods fail with ErrChanged once the log has been truncated or repaired from another replica.
type Cleaning struct {
	// Sealed is the offset below which all segments are fsynced and may be replaced.
	Sealed kafka.Offset
	l      *Log
	era    int
}

// BeginCleaning starts a compaction round. It first fsyncs and seals the closed segments, so the call blocks on
// disk I/O.
func (l *Log) BeginCleaning() (Cleaning, error) {
	l.takeTurn()
	defer l.endTurn()
	l.cleaning.CompareAndSwap(nil, &cleaning{})
	err := l.sealClosed()
	return Cleaning{l.unsealed()[0].base, l, l.cleaned().era}, err
}

// sealClosed runs a checkpoint if any closed segment is not yet sealed. The recovery point of this checkpoint is
// not stored, so the checkpoint is not counted in cutAge, the number of checkpoints since the last truncation. The
// caller must hold the log's turn lock.
func (l *Log) sealClosed() error {
	if len(l.unsealed()) == 1 {
		return l.usable()
	}
	age := l.disk.cutAge
	l.disk.cutAge = 0
	_, err := l.checkpoint(false)
	l.disk.cutAge = age
	return err
}

// Check returns ErrChanged if the log was truncated or repaired since the round began, which invalidates the round.
func (c Cleaning) Check() error {
	if c.l.cleaned().era != c.era {
		return fmt.Errorf("compact log %s: %w", c.l.dir, ErrChanged)
	}
	return nil
}

// Replace swaps in the compacted segments of r, like Rewrite.Replace. The records that superseded the removed
// records lie below the offset `used`. The parameter `reaped` is the offset after the highest removed tombstone or
// marker, or 0 if none was removed. Both offsets are made durable before the swap.
func (c Cleaning) Replace(r *Rewrite, used, reaped kafka.Offset) error {
	return r.replace(permit.Compaction, reaped > 0, func() error {
		if err := c.Check(); err != nil {
			return err
		}
		// fsync first, so that a power cut cannot lose the commit marker of a transaction that superseded other
		// values
		if used > c.Sealed {
			if err := c.l.Sync(); err != nil {
				return err
			}
		}
		x := c.l.Ledger().Inherit(used, reaped)
		x.Last.Current = false
		return c.l.storeLedger(x)
	})
}

// Finish durably records the result of the round by applying `edit` to the compaction ledger.
func (c Cleaning) Finish(edit func(compaction.Ledger) compaction.Ledger) error {
	var changed error
	err := c.l.ChangeLedger(func(x compaction.Ledger) compaction.Ledger {
		if changed = c.Check(); changed != nil {
			return x
		}
		return edit(x)
	})
	if changed != nil {
		return changed
	}
	return err
}
