package log

import (
	"cmp"
	"slices"
	"sync"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/producer"
)

// hole is the first stretch of damaged bytes that a rebuild of the producer table has skipped in a segment with transactions. It
// may hide an abort marker, and the producer's next commit would then seem to include the aborted records. So the last stable
// offset waits before it, and the table is not stored, until the segment is repaired or deleted and the table is rebuilt.
type hole struct {
	segment *Segment
	stable  kafka.Offset // where the hole begins, or the oldest transaction that was open there
	end     kafka.Offset
	rot     *CorruptionError
}

// installLocked gives the log a producer table that was read or rebuilt.
func (t *Transactions) installLocked(table *producer.Table, missed *hole) {
	t.l.mu.table, t.hole = table, missed
	t.l.countProducersLocked()
	if table.HadTransactions() || missed != nil {
		t.seen.Store(true)
	}
}

// Damage is the corruption that holds the last stable offset back, nil where none does.
func (t *Transactions) Damage() *CorruptionError {
	t.l.mu.Lock()
	defer t.l.mu.Unlock()
	if t.hole == nil {
		return nil
	}
	return t.hole.rot
}

// Resume rebuilds the producer table if it has skipped damage that may be repaired or deleted by now, and reports whether it
// has. It waits for the disk, and takes the writer's lock only to put the table in place.
func (t *Transactions) Resume(writer sync.Locker) (bool, error) {
	l := t.l
	l.mu.Lock()
	was := cmp.Or(t.hole, t.skipped)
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
	r := &rebuild{Table: table, l: l, now: l.now()}
	for done := false; !done; { // appends go on meanwhile
		if err := l.usable(); err != nil {
			return false, err
		}
		if err := r.catchUp(); err != nil {
			return false, err
		}
		writer.Lock()
		l.mu.Lock()
		if done = r.through == l.mu.end; done {
			t.installLocked(table, r.hole)
			t.skipped = r.skipped
			l.mu.sinceWindow = windowMinBytes // the next checkpoint writes it
			l.changedLocked()
		}
		l.mu.Unlock()
		writer.Unlock()
	}
	if left := cmp.Or(r.hole, r.skipped); left != nil {
		l.takeDown(left.rot) // a known wound keeps the next call from reading all of it again
	}
	return true, nil
}

// forgetTablesBelow removes the stored producer tables below an offset, durably, before markers below it leave the log. Such a
// table may have a transaction open whose marker no replay would find any more. The caller has the turn.
func (t *Transactions) forgetTablesBelow(end kafka.Offset) error {
	l := t.l
	l.mu.Lock()
	l.mu.windows = slices.DeleteFunc(l.mu.windows, func(w encodedWindow) bool { return w.end < end })
	l.mu.Unlock()
	var err error
	l.disk.windows, err = l.prune(l.disk.windows, logfile.SuffixWindow, func(list []kafka.Offset, i int) bool { return list[i] >= end })
	if err != nil {
		return err
	}
	return l.fsys.SyncDir(l.dir)
}
