package log

import (
	"cmp"
	"slices"
	"sync"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/producer"
)

// hole is the first corrupt range that a rebuild of the producer table skipped in a segment with transactions. The
// range may hide an abort marker, in which case the producer's next commit would appear to include the aborted
// records. The LSO therefore stays before the hole, and the table is not stored, until the segment is repaired or
// deleted and the table is rebuilt.
type hole struct {
	segment    *Segment
	stable     kafka.Offset // the limit for the LSO: the start of the hole, or of the oldest transaction open there
	end        kafka.Offset
	corruption *CorruptionError
}

// installLocked gives the log a producer table that was loaded or rebuilt. The parameters `missed` and `skipped` are
// the corrupt ranges that the rebuild skipped in segments with and without transactions, or nil.
func (t *Transactions) installLocked(table *producer.Table, missed, skipped *hole) {
	t.l.mu.table, t.hole = table, missed
	t.hidden.Store(cmp.Or(missed, skipped))
	t.l.countProducersLocked()
	if table.HadTransactions() || missed != nil {
		t.seen.Store(true)
	}
}

// Damage returns the corruption that holds back the last stable offset, or nil if there is none.
func (t *Transactions) Damage() *CorruptionError {
	t.l.mu.Lock()
	defer t.l.mu.Unlock()
	if t.hole == nil {
		return nil
	}
	return t.hole.corruption
}

// HiddenBatches returns corruption whose batches the producer table lacks, or nil if it has all. The table cannot recognise
// a retry of those.
func (t *Transactions) HiddenBatches() *CorruptionError {
	if h := t.hidden.Load(); h != nil {
		return h.corruption
	}
	return nil
}

// Resume rebuilds the producer table if the last rebuild skipped corruption that may have been repaired or deleted
// since. It reports whether the table was rebuilt. The call blocks on disk I/O, and takes the writer's lock only to
// install the table.
func (t *Transactions) Resume(writer sync.Locker) (bool, error) {
	l := t.l
	l.mu.Lock()
	was := t.hidden.Load()
	due := was != nil && (was.end <= l.mu.start || was.segment.known() == nil || !slices.Contains(l.mu.segments, was.segment))
	l.mu.Unlock()
	if !due {
		return false, nil
	}
	l.takeTurn()
	defer l.endTurn()
	l.mu.Lock()
	first, end := l.mu.segments[0].base, l.mu.end
	l.mu.Unlock()
	table, _ := l.loadTable(end, first)
	r := &tableRebuild{Table: table, l: l, now: l.now()}
	for done := false; !done; { // repeat until caught up, because appends continue meanwhile
		if err := l.usable(); err != nil {
			return false, err
		}
		if err := r.catchUp(); err != nil {
			return false, err
		}
		l.restoreChecksums(table)
		writer.Lock()
		l.mu.Lock()
		if done = r.through == l.mu.end; done {
			t.installLocked(table, r.hole, r.skipped)
			l.mu.sinceWindow = windowMinBytes // makes the next checkpoint store the table
			l.changedLocked()
		}
		l.mu.Unlock()
		writer.Unlock()
	}
	if left := t.HiddenBatches(); left != nil {
		l.takeDown(left) // registering the corruption stops the next call from reading the whole log again
	}
	return true, nil
}

// forgetTablesBelow durably removes the stored producer tables below the offset `end`, before markers below that
// offset are removed from the log. Such a table may show a transaction as open whose marker a replay would not
// find. The table at `spared` shows none, and stays. The caller must hold the log's turn lock.
func (t *Transactions) forgetTablesBelow(end, spared kafka.Offset) error {
	l := t.l
	l.mu.Lock()
	l.mu.windows = slices.DeleteFunc(l.mu.windows, func(w encodedWindow) bool { return w.end < end })
	l.mu.Unlock()
	var err error
	isKept := func(list []kafka.Offset, i int) bool { return list[i] >= end || list[i] == spared }
	l.disk.windows, err = l.prune(l.disk.windows, logfile.SuffixWindow, isKept)
	if err != nil {
		return err
	}
	return l.fsys.SyncDir(l.dir)
}
