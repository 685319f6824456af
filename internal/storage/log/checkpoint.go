package log

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
)

// windowMinBytes is how much must have been appended since the last window for a
// checkpoint to write another one. It is what a restart reads for the producer
// table of one partition beyond the recovery point, more or less.
const windowMinBytes = 1 << 20

// windowFirstBytes is how much a log has when its first window is written: a restart
// reads the headers of as much faster than a checkpoint writes a file.
const windowFirstBytes = 64 << 10

// snapshot is what a checkpoint covers.
type snapshot struct {
	end     kafka.Offset
	closed  []*Segment // to be sealed, ascending
	active  *Segment
	known   segmentState   // of active
	epochs  logfile.Epochs // the whole epoch history
	given   logfile.Waivers
	windows []encodedWindow
	// transactions are those of active; nil where it has none, or has lost its index.
	transactions *logfile.TransactionList
	// synced: it is on the disk already, see Prepare. renewed: so is the file of leader
	// epochs.
	synced, renewed bool
}

// Checkpoint makes everything that was appended before the call durable in its
// segments and writes what a restart would otherwise have to find out: index
// files, sidecars of closed segments, leader epochs, the producer table. It
// returns the recovery point, below which no journal entry is needed any more.
// A caller that calls it again has stored the recovery point of the call before,
// or will never use it, or has set Options.Believed.
//
// It waits for the disk, without any lock that Append or Read needs. After an
// error the log is offline (Err), unless it was a full disk or a file that could
// not be opened; then the call may be repeated.
func (l *Log) Checkpoint() (kafka.Offset, error) {
	l.takeTurn()
	defer l.endTurn()
	return l.checkpoint(false)
}

func (l *Log) checkpoint(closing bool) (kafka.Offset, error) {
	if err := l.usable(); err != nil {
		return 0, err
	}
	return l.finish(l.capture(), closing)
}

func (l *Log) finish(p snapshot, closing bool) (kafka.Offset, error) {
	err := l.store(p, closing)
	if err != nil {
		if !harmless(err) {
			l.fail(err)
		}
		return 0, fmt.Errorf("checkpoint log %s: %w", l.dir, err)
	}
	l.disk.point = p.end
	return p.end, nil
}

// changedLocked tells that the next checkpoint has something to do.
func (l *Log) changedLocked() {
	if !l.mu.changed {
		l.mu.changed = true
		if l.told != nil {
			l.told(l)
		}
	}
}

func (l *Log) changed() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.changedLocked()
}

// IsSettled reports whether a checkpoint would write nothing, or Options.Changed was told. It
// is for tests: anything else is a change that nobody was told of.
func (l *Log) IsSettled() bool {
	l.takeTurn()
	defer l.endTurn()
	l.mu.Lock()
	told := l.mu.changed || l.mu.failed != nil || l.mu.closed
	l.mu.Unlock()
	return told || l.isStored(l.capture()) && l.disk.bounds.Cut == kafka.NoOffset
}

// Rests reports whether a checkpoint of a log that has just been opened would write nothing. Then
// it needs none before Options.Changed is told.
func (l *Log) Rests() bool {
	l.takeTurn()
	defer l.endTurn()
	if l.isStored(l.capture()) && l.disk.bounds.Cut == kafka.NoOffset {
		return true
	}
	l.changed()
	return false
}

func (l *Log) capture() snapshot {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.changed = false
	p := snapshot{end: l.mu.end, active: l.activeLocked(), epochs: l.mu.epochHistory, given: l.mu.given}
	for _, s := range l.mu.segments {
		if s.closed && !s.sealed {
			p.closed = append(p.closed, s)
		}
	}
	p.known, p.transactions = p.active.segmentState, p.active.transactions.list()
	newest := kafka.NoOffset
	if n := len(l.disk.windows); n > 0 {
		newest = l.disk.windows[n-1]
	}
	if n := len(l.mu.windows); n > 0 {
		newest = l.mu.windows[n-1].end
	}
	least := int64(windowMinBytes)
	if newest == kafka.NoOffset {
		least = windowFirstBytes
	}
	switch {
	case l.mu.dropped >= droppedMax:
		l.encodeWindowLocked(p.active.base == p.end)
	case newest < p.end && l.mu.sinceWindow >= least:
		l.encodeWindowLocked(false)
	}
	p.windows = slices.Clone(l.mu.windows)
	return p
}

// store writes what p covers. The order is the point: epochs, segments, then what
// speaks of them, and last the note that all of it is done.
func (l *Log) store(p snapshot, closing bool) error {
	if !closing && l.isStored(p) {
		l.giveBack(p.active)
		return l.forgetCut()
	}
	if err := l.forgetCut(); err != nil {
		return err
	}
	if p.renewed {
		l.disk.epochsStored, l.disk.epochsUnsure = p.epochs, false
	}
	// Before any segment is sealed: recovery does not look for epochs in those.
	// What the file says beyond the end that a crash leaves, recovery drops.
	if err := l.storeEpochs(p.epochs); err != nil {
		return err
	}
	if err := l.storeGiven(p.given); err != nil {
		return fmt.Errorf("write what was given up: %w", err)
	}
	for _, s := range p.closed {
		if s.sealed { // by SealAll; it changes under the turn only
			continue
		}
		if err := l.seal(s, p.epochs); err != nil {
			return err
		}
	}
	if p.synced {
		p.active.entered.Store(true)
	} else if err := p.active.SyncData(); err != nil {
		return err
	}
	if err := l.writeWindows(p.windows); err != nil {
		return err
	}
	l.mu.Lock()
	l.mu.windows = slices.DeleteFunc(l.mu.windows, func(w encodedWindow) bool { // one may have come since
		return slices.ContainsFunc(p.windows, func(x encodedWindow) bool { return x.end == w.end && (x.snapshot == nil) == (w.snapshot == nil) })
	})
	l.mu.Unlock()
	if err := l.pruneWindows(); err != nil {
		return err
	}
	if err := l.writeIndexes(p.active, &p.known, false); err != nil {
		return err
	}
	if err := l.parkSums(p.active); err != nil {
		return err
	}
	if err := l.transactions.write(p.active, &p.known, p.transactions, false); err != nil {
		return err
	}
	if err := l.saveState(p); err != nil {
		return err
	}
	if !closing {
		l.changed() // if nothing comes until the next one, that gives memory back
	}
	return l.rest()
}

// storeEpochs writes the file of leader epochs, unless it already holds these.
func (l *Log) storeEpochs(epochs logfile.Epochs) error {
	if l.hasEpochs(epochs) {
		return nil
	}
	if err := vfs.WriteFile(l.fsys, path.Join(l.dir, logfile.NameEpochs), epochs.Encode()); err != nil {
		return fmt.Errorf("write leader epochs: %w", err)
	}
	l.disk.epochsStored, l.disk.epochsUnsure = epochs, false
	return nil
}

// giveBack frees what only a log needs that is written to.
func (l *Log) giveBack(active *Segment) {
	active.writer().giveBack()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.end == l.disk.point { // else something has come meanwhile
		l.mu.recent.clear()
		l.mu.cursors.clear()
	}
}

// isStored reports whether all that p covers is on disk already.
func (l *Log) isStored(p snapshot) bool {
	return p.end == l.disk.point && l.disk.pointSaved && len(p.closed) == 0 && len(p.windows) == 0 &&
		(l.hasEpochs(p.epochs) || l.onlyBegun(p)) && slices.Equal(p.given, l.disk.givenStored)
}

// onlyBegun reports whether all that the file of leader epochs lacks is a leadership in a log that has
// never had a record. A restart may forget that in any case.
func (l *Log) onlyBegun(p snapshot) bool {
	return p.end == 0 && len(p.epochs) > 0 && !l.disk.epochsUnsure && p.epochs.Latest() >= l.disk.epochsStored.Latest()
}

// hasEpochs reports whether the file of leader epochs holds these.
func (l *Log) hasEpochs(e logfile.Epochs) bool {
	return !l.disk.epochsUnsure && slices.Equal(e, l.disk.epochsStored)
}

// forgetCut drops the memory of a cut once the recovery point of a later
// checkpoint was stored. Unless the owner says otherwise, that is so when another one begins.
func (l *Log) forgetCut() error {
	if l.disk.bounds.Cut == kafka.NoOffset {
		return nil
	}
	if l.disk.cutAge++; l.disk.cutAge < 2 || l.believed != nil && l.believed(l.key) > l.disk.point {
		l.changed() // there has to be another one
		return nil
	}
	return l.storeBounds(logfile.Bounds{Start: l.disk.bounds.Start, Cut: kafka.NoOffset})
}

// storeBounds makes bounds durable.
func (l *Log) storeBounds(b logfile.Bounds) error {
	if b.Start < l.disk.bounds.Start { // names below the old start may be used again, and Sweep must spare them
		l.mu.Lock()
		l.mu.dying = slices.DeleteFunc(l.mu.dying, pendingDelete.isUnrenamed)
		l.mu.Unlock()
	}
	if err := vfs.WriteFile(l.fsys, path.Join(l.dir, logfile.NameBounds), b.Encode(l.key)); err != nil {
		return fmt.Errorf("store log start: %w", err)
	}
	l.disk.bounds = b
	l.changed()
	return nil
}

// extension says how a file of a segment is extended.
type extension struct {
	durable bool // and synced
	trim    bool // a crash may have left bytes behind the end: cut them
}

// extend writes p at the end of a file of s. At position 0 it makes the file.
func (l *Log) extend(s *Segment, suffix string, p []byte, at int64, how extension) error {
	if len(p) == 0 && at > 0 && !how.durable && !how.trim {
		return nil
	}
	flag := vfs.Write | vfs.Create
	if at == 0 {
		flag |= vfs.Truncate
	}
	name := s.file(suffix)
	f, err := l.fsys.OpenFile(name, flag)
	if err != nil {
		return fmt.Errorf("write index: %w", err)
	}
	if how.trim && at > 0 {
		err = f.Truncate(at)
	}
	if err == nil && len(p) > 0 {
		_, err = f.WriteAt(p, at)
	}
	if err == nil && how.durable {
		err = f.SyncData()
	}
	if closeErr := f.Close(); err == nil {
		err = closeErr
	}
	if err != nil {
		return fmt.Errorf("write index %s: %w", name, err)
	}
	return nil
}

// noteOf returns the note of a checkpoint. Unless isIndexed is true, no index file matches the note, so that recovery
// reads the active segment.
func (l *Log) noteOf(p snapshot, isIndexed bool) logfile.State {
	s := p.active
	l.mu.Lock()
	offsets, times := &s.index.offsets, &s.index.times
	note := logfile.State{Point: p.end, Base: s.base, Position: p.known.size,
		FirstAppend: p.known.firstAppend, LastAppend: p.known.lastAppend,
		MaxTimestamp: p.known.maxTimestamp, MaxLast: p.known.maxLast, Transactional: p.known.transactions != nil,
		Index: int32(offsets.stored), Times: int32(times.stored), IndexCRC: offsets.crc, TimesCRC: times.crc}
	l.mu.Unlock()
	if !isIndexed {
		note.Index, note.Times, note.IndexCRC = 0, 0, ^uint32(0)
	}
	return note
}

// saveState notes what is durable now.
func (l *Log) saveState(p snapshot) error {
	// On a full disk the note may go ahead of the leader epochs. Recovery then has to find them in the segment.
	note := l.noteOf(p, l.hasEpochs(p.epochs))
	// After a power cut the note of the checkpoint before may be back. It is as true, and
	// the recovery point that the caller stored reaches further; but not above a cut that
	// is remembered.
	durable := !p.synced || l.disk.bounds.Cut != kafka.NoOffset
	if err := logfile.WriteState(l.fsys, l.dir, note.Encode(l.key), durable); err != nil {
		return err
	}
	l.disk.pointSaved, l.disk.notedSize, l.disk.lagsSince = true, p.known.size, 0
	return nil
}

// missingSums computes the checksums of the blocks that were written before this
// process opened the segment. The batches are verified first: rot must not be
// given a good checksum. Where there is some, none of these blocks gets one (noSum).
func (l *Log) missingSums(s *Segment) (sums []uint32, rot *CorruptionError, err error) {
	n := s.position.sums.missing
	if n == 0 {
		return nil, nil, nil
	}
	sums = make([]uint32, n)
	err = l.proveBatches(s, 0, int64(n)*logfile.BlockSize)
	if rot, ok := errors.AsType[*CorruptionError](err); ok {
		return sums, rot, nil
	}
	if err != nil {
		return nil, nil, err
	}
	block := make([]byte, logfile.BlockSize)
	for i := range sums {
		block = block[:min(logfile.BlockSize, s.position.size-int64(i)*logfile.BlockSize)]
		if err := s.readFull(block, int64(i)*logfile.BlockSize); err != nil {
			return nil, nil, err
		}
		sums[i] = bin.CRC32C(block)
	}
	return sums, nil, nil
}

// rest gives back what sealed segments that nobody reads hold in memory.
func (l *Log) rest() error {
	l.mu.Lock()
	var idle []*Segment
	for _, s := range l.mu.segments {
		if s.sealed && !s.used.Load() {
			s.transactions.drop()
			idle = append(idle, s)
		} else if s.sealed {
			s.used.Store(false)
		}
	}
	l.mu.Unlock()
	for _, s := range idle {
		if err := s.idle(); err != nil {
			return fmt.Errorf("close segment %s: %w", s.name, err)
		}
	}
	return nil
}

// Close ends the log: a last checkpoint, then every file is closed. Where the
// log is offline, or closing fails, nothing more is written, and the next start
// recovers. It is the writer's, and no Range may be held.
func (l *Log) Close() error { return l.close(true) }

// CloseSynced is Close for a caller who has synced the whole file system since the last
// checkpoint: what that has noted is not written again.
func (l *Log) CloseSynced() error { return l.close(false) }

func (l *Log) close(anew bool) error {
	l.takeTurn()
	defer l.endTurn()
	l.mu.Lock()
	closed, failed := l.mu.closed, l.mu.failed
	l.mu.Unlock()
	if closed {
		return nil
	}
	var err error
	if failed == nil {
		_, err = l.checkpoint(anew)
	}
	l.mu.Lock()
	l.mu.closed = true
	l.countProducersLocked()
	segments := l.mu.segments
	l.mu.Unlock()
	l.fsys.End()
	for _, s := range segments {
		s.retire()
	}
	return err
}
