package log

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/permit"
)

// ErrChanged: the segments that were to be replaced are not what they were. The log was cut,
// retention took one of them, or one was mended.
var ErrChanged = errors.New("the segments have changed meanwhile")

// Rewrite makes segments that will take the place of closed ones. Until Replace nobody reads
// them, and a start removes what a crash leaves of them. It is one caller's. Everything else
// goes on meanwhile, checkpoints included.
type Rewrite struct {
	l        *Log
	old      []*Segment // held
	changes  []int      // of old, when it began
	epochs   logfile.Epochs
	next, to kafka.Offset
	epoch    kafka.LeaderEpoch // of the last batch
	mends    bool              // the old ones are damaged, and not read
	start    kafka.Offset      // of the log, where it mends
	own      compaction.Told   // of the log, when it began
	donor    compaction.Told   // what the replica has told whose records it gets
	gaps     Losses            // what that replica has given up

	made   []*Segment // the last one is being written until it is sealed
	buffer []byte     // follows what is in its file
	empty  []byte
}

// rewriteChunk is how much is written at once.
const rewriteChunk = 1 << 20

// Rewrite begins to replace the closed segments of [from, to): the first begins at from, the
// last ends at to. Errors: ErrNotYet while Options.MayReplace forbids it, ErrChanged where no
// segments begin and end there, ErrOpen where one has no sidecar yet, and a *CorruptionError
// where one has known damage.
func (l *Log) Rewrite(from, to kafka.Offset) (*Rewrite, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r, err := l.rewriteLocked(from, to)
	if err != nil {
		return nil, err
	}
	for _, s := range r.old {
		if w := s.woundIn(0, s.size); w != nil {
			return nil, w.rot(s)
		}
	}
	return r.holdLocked(), nil
}

func (l *Log) rewriteLocked(from, to kafka.Offset) (*Rewrite, error) {
	if l.mayReplace == nil || !l.mayReplace() {
		return nil, fmt.Errorf("rewrite log %s: %w", l.dir, ErrNotYet)
	}
	if err := l.usableLocked(); err != nil {
		return nil, err
	}
	first := slices.IndexFunc(l.mu.segments, func(s *Segment) bool { return s.base == from })
	after := slices.IndexFunc(l.mu.segments, func(s *Segment) bool { return s.base == to })
	if first < 0 || after <= first {
		return nil, fmt.Errorf("rewrite [%d, %d) of log %s: %w", from, to, l.dir, ErrChanged)
	}
	r := &Rewrite{l: l, old: l.mu.segments[first:after:after], epochs: l.mu.epochs, next: from, to: to, epoch: min(0, l.mu.epochs.Latest())}
	r.own = l.Told()
	for _, s := range r.old {
		if !s.sealed {
			return nil, fmt.Errorf("rewrite segment %s: %w", s.name, ErrOpen)
		}
		r.changes = append(r.changes, s.changes)
	}
	return r, nil
}

func (r *Rewrite) holdLocked() *Rewrite {
	for _, s := range r.old {
		s.Retain()
	}
	return r
}

// Add appends one whole batch behind those before it. What it leaves out between them is taken
// by empty batches, one for each leader epoch.
func (r *Rewrite) Add(batch []byte) error {
	if err := record.Verify(batch); err != nil {
		return fmt.Errorf("rewrite log %s: %w", r.l.dir, err)
	}
	h, err := record.ParseHeader(batch)
	if err != nil {
		return err
	}
	epoch, known := r.epochs.At(h.End() - 1)
	if h.BaseOffset < r.next || h.End() > r.to || known && epoch != h.LeaderEpoch {
		return fmt.Errorf("rewrite log %s: a batch [%d, %d) of epoch %d, where [%d, %d) is left and the epoch is %d: %w",
			r.l.dir, h.BaseOffset, h.End(), h.LeaderEpoch, r.next, r.to, epoch, logfile.ErrOrder)
	}
	if err := r.skipTo(h.BaseOffset); err != nil {
		return err
	}
	return r.append(batch, &h)
}

// skipTo takes the offsets up to one with empty batches.
func (r *Rewrite) skipTo(offset kafka.Offset) error {
	for r.next < offset {
		end := min(offset, r.next+math.MaxInt32)
		epoch, known := r.epochs.At(r.next)
		if !known { // deleted records, of an epoch that the log has forgotten
			epoch = r.epoch
		}
		if i := slices.IndexFunc(r.epochs, func(e logfile.EpochStart) bool { return e.Start > r.next }); i >= 0 {
			end = min(end, r.epochs[i].Start)
		}
		b, err := record.AppendEmpty(r.empty[:0], r.next, end, epoch)
		if err != nil {
			return err
		}
		h, err := record.ParseHeader(b)
		if err != nil {
			return err
		}
		r.empty = b
		if err := r.append(b, &h); err != nil {
			return err
		}
	}
	return nil
}

func (r *Rewrite) append(batch []byte, h *record.Header) error {
	c := r.l.settings()
	if n := len(r.made); n > 0 {
		if s := r.made[n-1]; s.fullLocked(&c, int64(len(batch)), h.End()) {
			if err := r.finish(s); err != nil {
				return err
			}
		}
	}
	if n := len(r.made); n == 0 || r.made[n-1].closed {
		if err := r.begin(); err != nil {
			return err
		}
	}
	s := r.made[len(r.made)-1]
	s.noteBatch(h, s.size, int64(c.IndexIntervalBytes))
	if h.Attributes.Transactional() {
		s.noteTransactional(h, batch)
	}
	s.position.sums.add(batch)
	r.next, r.epoch = h.End(), h.LeaderEpoch
	if r.buffer = append(r.buffer, batch...); len(r.buffer) < rewriteChunk {
		return nil
	}
	return r.flush(s)
}

// begin makes the next file, with a name that no other has.
func (r *Rewrite) begin() error {
	r.l.mu.Lock()
	r.l.mu.lastID++
	s := newNamed(r.l, logfile.SegmentName{Base: r.next, ID: r.l.mu.lastID})
	r.l.mu.Unlock()
	if err := s.openForWriting(true); err != nil {
		return r.l.broken(err)
	}
	r.made = append(r.made, s)
	return nil
}

func (r *Rewrite) flush(s *Segment) error {
	if _, err := s.writer().WriteAt(r.buffer, s.position.size); err != nil {
		return r.l.broken(fmt.Errorf("write segment %s: %w", s.name, err))
	}
	s.writer().StartWriteback(s.position.size, int64(len(r.buffer))) // one large sync would hold up those of the journal
	s.position.size += int64(len(r.buffer))
	r.buffer = r.buffer[:0]
	return nil
}

// finish makes a segment durable, with everything that belongs to it. Its age is that of the
// oldest and the youngest that it takes the place of.
func (r *Rewrite) finish(s *Segment) error {
	if err := r.flush(s); err != nil {
		return err
	}
	r.l.mu.Lock()
	for _, old := range r.old {
		if old.base >= s.end || old.end <= s.base || old.firstAppend == kafka.NoTimestamp {
			continue
		}
		if s.firstAppend == kafka.NoTimestamp || old.firstAppend < s.firstAppend {
			s.firstAppend = old.firstAppend
		}
		s.lastAppend = max(s.lastAppend, old.lastAppend)
	}
	s.noteTime()
	s.closed = true
	r.l.mu.Unlock()
	if err := r.l.seal(s, r.epochs); err != nil {
		return r.l.broken(err)
	}
	return nil
}

// From is where the first of the segments begins.
func (r *Rewrite) From() kafka.Offset { return r.old[0].base }

// Size is how many bytes were added so far.
func (r *Rewrite) Size() (n int64) {
	for _, s := range r.made {
		n += s.size
	}
	return n
}

// EndAt lets the segments from an offset on stay as they are. Nothing above it was added. It is
// ErrChanged where none of the old ones ended there.
func (r *Rewrite) EndAt(to kafka.Offset) error {
	invariant.Check(r.next <= to, "a rewrite of log %s that has come to %d ends at %d", r.l.dir, r.next, to)
	if to == r.to {
		return nil
	}
	n := slices.IndexFunc(r.old, func(s *Segment) bool { return s.base == to }) // a cut changes ends, and no base
	if n <= 0 {
		return fmt.Errorf("rewrite log %s up to %d: %w", r.l.dir, to, ErrChanged)
	}
	for _, s := range r.old[n:] {
		s.Release()
	}
	r.old, r.to = r.old[:n], to
	return nil
}

// Written makes the new files complete and durable, and returns their bytes, read from the files.
// Nothing may be added afterwards.
func (r *Rewrite) Written() (io.Reader, error) {
	if err := r.skipTo(r.to); err != nil {
		return nil, err
	}
	if last := r.made[len(r.made)-1]; !last.sealed {
		if err := r.finish(last); err != nil {
			return nil, err
		}
	}
	var files []io.Reader
	for _, s := range r.made {
		files = append(files, io.NewSectionReader(s, 0, s.size))
	}
	return io.MultiReader(files...), nil
}

// Replace puts what was added in the place of the old segments, and empty batches in that of
// the rest. A crash leaves the old ones or the new ones, whole. Readers that have lost their
// segment go on in the new one. After an error the old ones are in their place, or the log is
// offline; the Rewrite is over in any case.
func (r *Rewrite) Replace() error {
	return r.replace(permit.Repaired, r.donor.Reaped > 0, func() error {
		// What is added may have the values of tombstones that have gone since.
		if now := r.l.Told(); now.Reaped != r.own.Reaped || now.Reapings != r.own.Reapings {
			return fmt.Errorf("replace segments of log %s: %w", r.l.dir, ErrChanged)
		}
		if err := r.setWoundsAside(); err != nil {
			return err
		}
		if err := r.l.dirty(r.old[0].base); err != nil {
			return err
		}
		return r.l.storeLedger(r.l.Ledger().Inherit(min(r.donor.Used, r.l.End()), min(r.donor.Reaped, r.to)))
	})
}

// replace calls prepare with the turn, when only the exchange is left to do. reaps: tombstones or
// markers may leave the log with it.
func (r *Rewrite) replace(cause permit.Cause, reaps bool, prepare func() error) error {
	defer r.Abandon()
	if _, err := r.Written(); err != nil {
		return err
	}
	l := r.l
	l.takeTurn()
	defer l.endTurn()
	if err := l.usable(); err != nil {
		return err
	}
	l.mu.Lock()
	at := r.placeLocked()
	segments := l.mu.segments
	transactional := slices.ContainsFunc(r.old, func(s *Segment) bool { return s.transactions != nil })
	l.mu.Unlock()
	if at < 0 {
		return fmt.Errorf("replace [%d, %d) of log %s: %w", r.old[0].base, r.to, l.dir, ErrChanged)
	}
	if err := prepare(); errors.Is(err, ErrChanged) {
		return err
	} else if err != nil {
		return l.broken(err)
	}
	allowed, err := l.grant(cause, r.old[0].base, r.to)
	if err != nil {
		return err
	}
	if transactional && !l.transactions.Plants(keepOldTables) {
		if err := l.transactions.forgetTablesBelow(r.to); err != nil {
			return l.broken(err)
		}
	}
	if err := l.beginManifest(); err != nil {
		return l.broken(err)
	}
	next := manifestOf(slices.Concat(segments[:at], r.made, segments[at+len(r.old):]))
	if err := l.writeManifest(next); err != nil {
		if on, lost, readErr := logfile.ReadManifest(l.fsys, l.dir, l.key, true); lost == nil && readErr == nil &&
			slices.Equal(on, l.disk.manifest) {
			return l.broken(err)
		}
		r.made = nil // they may be the log now
		l.fail(err)
		return err
	}
	made := r.made
	r.made = nil
	l.mu.Lock()
	gone := l.exchangeLocked(at, at+len(r.old), made...)
	l.forgetPlacesLocked()
	l.mu.replaced++
	if c := l.cleaned(); reaps { // in the same moment: see Told
		c.reapings++
		l.cleaning.Store(&c)
	}
	l.mu.Unlock()
	// At once, and durably: what is below a later cut must not look like a part of the log.
	err = l.buryAll(allowed, gone, atOnce)
	if err == nil {
		err = l.fsys.SyncDir(l.dir)
	}
	if err != nil {
		l.fail(err)
	}
	return err
}

// placeLocked is where the old segments are in the log, -1 where they have changed.
func (r *Rewrite) placeLocked() int {
	segments := r.l.mu.segments
	at := slices.Index(segments, r.old[0])
	if at < 0 || at+len(r.old) >= len(segments) {
		return -1
	}
	for i, s := range r.old {
		if segments[at+i] != s || s.changes != r.changes[i] || !s.sealed || s.known() != nil && !r.mends {
			return -1
		}
	}
	return at
}

// Abandon removes what was made, and lets the old segments go. After Replace it does nothing, and of a closed log it
// removes nothing.
func (r *Rewrite) Abandon() {
	for _, s := range r.made {
		s.retire()
		for _, suffix := range logfile.SegmentSuffixes {
			_ = removeIfThere(r.l.fsys, s.file(suffix)) // else the next start does
		}
	}
	for _, s := range r.old {
		s.Release()
	}
	r.made, r.old = nil, nil
}
