package log

import (
	"fmt"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/permit"
)

// Layout fills in what the log knows of a view: its start, segments and ledger. It is an error for
// a log that is closed or offline.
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

// uncountedLocked takes every record for committed. That leaves more out, and so keeps more.
func (l *Log) uncountedLocked(c *Config, now kafka.Timestamp) int64 {
	v := compaction.View{HighWatermark: l.mu.end, LastStable: l.mu.end, Now: now}
	l.layoutLocked(&v)
	return compaction.Uncounted(v, c.Compaction)
}

// Repeatable is producer.Table.Repeatable of the log's table.
func (l *Log) Repeatable() map[kafka.ProducerID]kafka.Offset {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.table.Repeatable()
}

// Cleaning is one round of compaction, as far as the log cares. It holds nothing, and needs no end.
// Its methods fail with ErrChanged once the log was cut or repaired from another replica.
type Cleaning struct {
	// Sealed: the segments below it are synced, and can be replaced.
	Sealed kafka.Offset
	l      *Log
	era    int
}

// BeginCleaning begins a round. It seals the closed segments, and waits for the disk.
func (l *Log) BeginCleaning() (Cleaning, error) {
	l.takeTurn()
	defer l.endTurn()
	l.cleaning.CompareAndSwap(nil, &cleaning{})
	err := l.sealClosed()
	return Cleaning{l.unsealed()[0].base, l, l.cleaned().era}, err
}

// sealClosed makes a checkpoint if a closed segment waits for one. Nobody stores its recovery point,
// so it does not count for the age of a cut. The caller has the turn.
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

// Check is ErrChanged where the round does not count any more.
func (c Cleaning) Check() error {
	if c.l.cleaned().era != c.era {
		return fmt.Errorf("compact log %s: %w", c.l.dir, ErrChanged)
	}
	return nil
}

// Replace is Rewrite.Replace of segments from which this round has removed records. Records below
// used have superseded them, and reaped is the end of the highest tombstone or marker among them, 0
// without one. Both are durable first.
func (c Cleaning) Replace(r *Rewrite, used, reaped kafka.Offset) error {
	defer c.l.tellErased() // also after an error: the exchange may have happened
	return r.replace(permit.Compaction, reaped > 0, func() error {
		if err := c.Check(); err != nil {
			return err
		}
		if used > c.Sealed { // a power cut must not take a commit marker whose transaction has replaced other values
			if err := c.l.Sync(); err != nil {
				return err
			}
		}
		x := c.l.Ledger().Inherit(used, reaped)
		x.Last.Stands = false
		return c.l.storeLedger(x)
	})
}

func (l *Log) tellErased() {
	if l.erased != nil {
		l.erased()
	}
}

// Finish notes what the round has achieved, durably.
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
