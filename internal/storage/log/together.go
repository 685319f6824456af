package log

import (
	"path"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
)

// Many logs are checkpointed under syncs of the whole file system instead of two or
// three for each log: Prepare all, sync, Renew all, sync again if any of them says so,
// SealAll, CheckpointSynced all. With a thousand partitions the syncs were most of a checkpoint,
// and ten thousand held writes up for many seconds.

// Prepare gives everything that a checkpoint needs to the system, and lets the disk begin
// with it. What does not work, Checkpoint will say.
func (l *Log) Prepare() {
	l.takeTurn()
	defer l.endTurn()
	if l.usable() != nil {
		return
	}
	p := l.capture()
	for _, s := range append(p.closed, p.active) {
		f := s.writer()
		if f.flush() != nil {
			return
		}
		f.returnBuffer()
		if s.writePieces(&f.dirty, sharedBytes) != nil {
			return
		}
	}
	if !l.hasEpochs(p.epochs) && writePlain(l.fsys, path.Join(l.dir, logfile.NameEpochs+draftSuffix), p.epochs.Encode()) != nil {
		return
	}
	l.startWriteback(true)
	p.synced = true
	l.disk.prepared = &p
}

// Renew puts files in place that Prepare has written anew and a sync has made durable.
// It reports whether there were any: then another sync comes before CheckpointSynced.
func (l *Log) Renew() bool {
	l.turn.Take()
	defer l.endTurn()
	p := l.disk.prepared
	if p == nil || p.renewed || l.hasEpochs(p.epochs) {
		return false
	}
	l.disk.epochsUnsure = true // until CheckpointSynced; whoever comes before writes them anew
	if nameDraft(l.fsys, path.Join(l.dir, logfile.NameEpochs)) != nil {
		l.disk.prepared = nil
		return false
	}
	p.renewed = true
	return true
}

// CheckpointSynced is Checkpoint of what was there at Prepare, which the caller has
// synced. Where something else has changed the log's files since, it is Checkpoint.
func (l *Log) CheckpointSynced() (kafka.Offset, error) {
	l.turn.Take()
	defer l.endTurn()
	p := l.disk.prepared
	l.disk.prepared = nil
	if p == nil {
		return l.checkpoint(false)
	}
	return l.finish(*p, false)
}

// A busy log's note and index files may lag by so many bytes, and for so long; by up to twice
// that, so that the logs of a topic do not write them all at once. A start reads those bytes.
const (
	lagBytes  = 64 << 10
	lagMillis = 2 * 60 * 1000
	lagSpread = 64
)

// CheckpointLightly is CheckpointSynced for a caller who stores the recovery point, and comes
// again. Where a log is being written and has little that is new, no file is touched: light is
// true then. With ten thousand logs, those files were most of a checkpoint. With anyBytes the files may lag by any
// number of bytes: the caller bounds what a start has to read.
func (l *Log) CheckpointLightly(anyBytes bool) (point kafka.Offset, light bool, err error) {
	l.turn.Take()
	p := l.disk.prepared
	if p == nil || !l.mayLag(p, anyBytes) {
		l.endTurn()
		point, err = l.CheckpointSynced()
		return point, false, err
	}
	defer l.endTurn()
	if l.disk.lagsSince == 0 {
		l.disk.lagsSince = p.known.lastAppend
	}
	p.active.entered.Store(true)
	l.disk.point, l.disk.pointSaved, l.disk.prepared = p.end, false, nil
	l.changed() // if nothing comes until the next one, that writes the files
	return p.end, true, nil
}

// mayLag reports whether recovery can find out all that p has to tell from a few batches.
func (l *Log) mayLag(p *snapshot, anyBytes bool) bool {
	if p.end == l.disk.point || len(p.closed) > 0 || !l.hasEpochs(p.epochs) || !slices.Equal(p.given, l.disk.givenStored) ||
		l.disk.bounds.Cut != kafka.NoOffset || l.usable() != nil {
		return false
	}
	share := lagSpread + int64(l.key.Partition)%lagSpread
	young := l.disk.lagsSince == 0 || int64(p.known.lastAppend-l.disk.lagsSince) < lagMillis*share/lagSpread
	return young && (anyBytes || p.known.size-l.disk.notedSize < lagBytes*share/lagSpread)
}
