package log

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"

	"holdfast/internal/platform/plant"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/journal"
	"holdfast/internal/storage/logfile"
)

// piece is a segment as recovery finds it.
type piece struct {
	logfile.SegmentName
	end    kafka.Offset // that the manifest says, NoOffset where it says none
	exists bool
	size   int64 // of the file
	side   *logfile.Sidecar
	over   *overlay // of a segment that is scanned
	seg    *Segment

	from    int64 // the scan begins here
	rewrite int64 // what must be written again begins here
	valid   int64 // valid batches end here
	indexed bool  // the scan goes on from its stored transaction index
}

// survey is the part of recovery that only looks.
type survey struct {
	plant.None[mutant]
	l      *Log
	replay Replay
	mutant mutant
	files  *listing // before anything was changed
	inv    logfile.Inventory
	bounds logfile.Bounds
	// identity is the log's. stored is the manifest on disk, manifest what of it counts.
	identity         Identity
	stored, manifest logfile.Manifest
	relisted         error // why the manifest was made anew; nil: it was not
	note             logfile.State
	noted            bool // the note can be used
	blind            bool // there is none that can be read, or it may lag behind a lost point
	live             live
	synced           kafka.Offset // everything below is in synced segments
	point            kafka.Offset // recovery point: synced, or the log start where that is above
	want             kafka.Offset // durable end

	pieces []*piece // in order, dead ones left out
	dead   []logfile.SegmentName
	used   int             // so many leading pieces make the log
	end    kafka.Offset    // where valid batches end
	epochs logfile.Epochs  // of scanned batches
	given  logfile.Waivers // of scanned gaps
	newest kafka.LeaderEpoch
	facts  facts
	cause  error // what ended the scan, or the bad extent
	read   int64 // bytes scanned
}

// look finds the facts out. An error is one of reading, or a newer format.
func (v *survey) look() error {
	var err error
	if v.files, err = newListing(v.l.fsys, v.l.dir); err != nil {
		return err
	}
	if v.bounds, err = logfile.ReadBounds(v.files, v.l.dir, v.l.key); err != nil {
		return err
	}
	if v.stored, v.relisted, err = logfile.ReadManifest(v.files, v.l.dir, v.l.key, v.identity.Replaced); err != nil {
		return err
	}
	if v.manifest = v.stored; v.bounds.Cutting {
		v.manifest = v.stored.CutSuffix(v.bounds.Cut)
	}
	if v.inv, err = logfile.List(v.files, v.l.dir, v.manifest); err != nil {
		return err
	}
	if v.note, v.noted, err = logfile.ReadState(v.l.fsys, v.l.dir, v.l.key); err != nil {
		return err
	}
	v.blind = !v.noted || v.replay.PointLost
	if v.bounds.Cutting {
		v.noted = false
	}
	v.point = v.recoveryPoint()
	v.live = settle(v.replay.Entries, v.point, v.bounds.Cut)
	// The log start is durable, but bytes below it need not be, and the scan may
	// have to pass over them: they are settled before the start counts.
	v.synced, v.point = v.point, max(v.point, v.bounds.Start)
	if err := v.findPieces(); err != nil {
		return err
	}
	v.want = max(v.point, v.live.end)
	if v.Plants(cutFirst) {
		v.want = v.point
	}
	v.facts = facts{clean: v.replay.Clean, journal: len(v.live.entries) > 0, intact: true}
	if !v.Plants(ignoreExtents) {
		if err := v.checkExtents(); err != nil {
			return err
		}
	}
	if err := v.walkPieces(); err != nil {
		return err
	}
	// Without the note, bytes that are bad may have been acknowledged.
	blind := v.blind && (v.facts.torn || v.facts.later)
	// Where nothing at or above the log start is durable, nothing is missing: what is
	// below it was deleted. So ends a TruncatePrefix beyond the end that a crash
	// interrupted before the new segment was there.
	reached := v.end >= v.want || v.want <= v.bounds.Start
	v.facts.reached = (reached && !blind) || v.Plants(ignoreDurable)
	return nil
}

// recoveryPoint is the highest offset below which everything is in synced
// segments.
func (v *survey) recoveryPoint() kafka.Offset {
	point := v.replay.RecoveryPoint
	if v.bounds.Cut != kafka.NoOffset {
		point = min(point, v.bounds.Cut)
	}
	if v.noted {
		point = max(point, v.note.Point)
	}
	return max(point, v.manifest.End())
}

// findPieces lists the segments that are there or that the journal speaks of.
func (v *survey) findPieces() error {
	names := slices.Clone(v.inv.Logs)
	add := func(of logfile.SegmentName) {
		if i, found := slices.BinarySearchFunc(names, of.Base, atBase); !found {
			names = slices.Insert(names, i, of)
		}
	}
	for _, x := range v.manifest {
		if x.End > v.bounds.Start { // else it may be gone
			add(x.SegmentName)
		}
	}
	for _, e := range v.live.entries {
		if !v.Plants(cutFirst) {
			add(logfile.SegmentName{Base: e.SegmentBase})
		}
	}
	for i, of := range names {
		if i+1 < len(names) && names[i+1].Base <= v.bounds.Start {
			v.dead = append(v.dead, of)
			continue
		}
		p := &piece{SegmentName: of, end: kafka.NoOffset, seg: newNamed(v.l, of)}
		if i, ok := v.manifest.Covering(of.Base); ok && !v.bounds.Cutting {
			p.end = v.manifest[i].End
		}
		info, err := v.l.fsys.Stat(p.seg.name)
		switch {
		case err == nil:
			p.exists, p.size = true, info.Size
		case !errors.Is(err, fs.ErrNotExist):
			return fmt.Errorf("look at segment: %w", err)
		}
		v.pieces = append(v.pieces, p)
	}
	for i, p := range v.pieces {
		next := kafka.NoOffset
		if i+1 < len(v.pieces) {
			next = v.pieces[i+1].Base
		}
		if err := v.findSidecar(p, next); err != nil {
			return err
		}
	}
	return nil
}

func atBase(of logfile.SegmentName, base kafka.Offset) int { return cmp.Compare(of.Base, base) }

// findSidecar reads the sidecar of p. One that does not fit what is there is not
// believed: the segment is scanned.
func (v *survey) findSidecar(p *piece, next kafka.Offset) error {
	side, err := logfile.ReadSidecarHead(v.files, p.seg.file(logfile.SuffixSidecar))
	if errors.Is(err, ErrNewerFormat) {
		return logfile.InFile(p.seg.file(logfile.SuffixSidecar), err)
	}
	fits := err == nil && side.Key == v.l.key && side.Base == p.Base && side.Size == p.size &&
		(next == kafka.NoOffset || side.End == next) && (p.end == kafka.NoOffset || side.End == p.end)
	if fits {
		p.side = side
		return nil
	}
	v.cover(p)
	return nil
}

// cover prepares the scan of a segment: through the journal, where that speaks of it.
func (v *survey) cover(p *piece) {
	var file io.ReaderAt
	if p.exists {
		file = p.seg
	}
	entries := v.live.entries
	if v.Plants(cutFirst) || p.ID != 0 { // the journal speaks of files that were appended to
		entries = nil
	}
	p.over = newOverlay(file, p.size, p.Base, entries)
}

// checkExtents verifies what was synced straight to segments.
func (v *survey) checkExtents() error {
	for _, e := range v.live.entries {
		if e.Kind != journal.Extent {
			continue
		}
		i := slices.IndexFunc(v.pieces, func(p *piece) bool { return p.Base == e.SegmentBase })
		if i < 0 || v.pieces[i].side != nil {
			continue // deleted below the log start, or covered by a sidecar
		}
		err := checkExtent(v.pieces[i].over, v.pieces[i].seg.name, *e)
		if c, ok := errors.AsType[*CorruptionError](err); ok {
			v.facts.intact, v.cause = false, c
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// walkPieces goes from segment to segment as long as each continues the one
// before.
func (v *survey) walkPieces() error {
	v.end, v.newest = v.bounds.Start, kafka.NoLeaderEpoch
	for i, p := range v.pieces {
		first := i == 0 && p.Base <= v.bounds.Start
		if !first && p.Base != v.end {
			v.facts.later = true
			v.gap(p)
			break
		}
		v.end = p.Base
		if p.side != nil {
			whole, err := v.adopt(p)
			if err != nil {
				return err
			}
			if whole {
				v.used++
				continue
			}
			p.side = nil
			v.cover(p)
		}
		cause := v.cause
		ended, err := v.scanPiece(p)
		if err != nil {
			return err
		}
		v.used++
		if !ended {
			continue
		}
		later := i+1 < len(v.pieces)
		if later && v.pieces[i+1].Base == v.end && p.endsInZeroes() {
			v.cause = cause // No offset is missing, so the log goes on. rewritePiece cuts the zeroes.
			continue
		}
		v.facts.torn, v.facts.later = true, later
		if v.facts.clean && !later && p.endsInZeroes() {
			v.facts.clean = false // As after a crash, the tail is cut only if it lies beyond the durable end.
		}
		break
	}
	return nil
}

func (v *survey) gap(p *piece) {
	if v.cause == nil {
		v.cause = &CorruptionError{File: p.seg.name, Position: 0, Offset: v.end,
			Cause: fmt.Errorf("the segment begins at %d, the one before ends at %d: %w", p.Base, v.end, logfile.ErrOrder)}
	}
}

// adopt takes what the sidecar says for true. It is false where more of it is needed than its head,
// and that is damaged: then the segment has to be scanned.
func (v *survey) adopt(p *piece) (whole bool, err error) {
	side := p.side
	if len(v.epochs) > 0 { // behind a segment that was scanned
		full, err := logfile.ReadSidecar(v.l.fsys, p.seg.file(logfile.SuffixSidecar))
		if _, bad := errors.AsType[*CorruptionError](err); bad {
			return false, nil
		}
		if err != nil {
			return false, fmt.Errorf("read sidecar: %w", err)
		}
		for _, e := range full.Epochs {
			v.epochs, _ = v.epochs.Assign(e.Epoch, max(e.Start, p.Base))
		}
	}
	k := &p.seg.segmentState
	k.size, k.end, k.closed, k.sealed, k.sparse = side.Size, side.End, true, true, true
	k.firstAppend, k.lastAppend = side.FirstAppend, side.LastAppend
	k.maxTimestamp, k.maxLast = side.MaxTimestamp, side.MaxLast
	k.index.offsets.stored, k.index.offsets.crc = int(side.Index), side.IndexCRC
	k.index.times.stored, k.index.times.crc = int(side.Times), side.TimesCRC
	k.index.storedSize, k.index.storedEnd = side.Size, side.End
	if side.Transactional {
		k.transactions = &segmentTransactions{}
	}
	p.seg.position.size, p.seg.position.allocated = side.Size, side.Size
	p.seg.position.sums.skip(side.Size)
	p.seg.entered.Store(true)
	p.seg.complete.Store(true)
	p.valid, v.end = side.Size, side.End
	return true, nil
}

// scanPiece goes over the batches of one segment. It reports whether the segment
// has bytes behind its last valid batch.
func (v *survey) scanPiece(p *piece) (ended bool, err error) {
	v.begin(p)
	s := logfile.Scan{From: p.over, Name: p.seg.name, Size: p.over.end(), Position: p.from, Next: p.seg.end, Epoch: v.newest}
	interval := int64(v.l.settings().IndexIntervalBytes)
	p.rewrite = -1
	for {
		at := s.Position
		h, b, err := s.Batch()
		if err != nil {
			v.end, p.valid = s.Next, s.Position
			v.read += s.Position - p.from
			if p.rewrite < 0 {
				p.rewrite = s.Position
			}
			return v.stopped(err)
		}
		if p.rewrite < 0 && h.End() > v.synced {
			p.rewrite = at
		}
		if h.IsGap() {
			v.given = v.given.Gaps(b)
		}
		v.newest = h.LeaderEpoch
		v.epochs, _ = v.epochs.Assign(h.LeaderEpoch, h.BaseOffset)
		p.seg.noteBatch(&h, at, interval)
		if h.Attributes.Transactional() {
			p.seg.noteTransactional(&h, b)
		}
		p.seg.position.sums.add(b)
	}
}

func (v *survey) stopped(err error) (bool, error) {
	c, bad := errors.AsType[*CorruptionError](err)
	switch {
	case errors.Is(err, io.EOF):
		return false, nil
	case bad:
		if v.cause == nil {
			v.cause = c
		}
		return true, nil
	}
	return false, err
}

// begin sets the scan of p up: behind what the last checkpoint noted where that
// and the index files can be used, at the beginning otherwise.
func (v *survey) begin(p *piece) {
	k := &p.seg.segmentState
	if p.exists {
		p.seg.entered.Store(false)
	}
	usable := v.noted && p.ID == 0 && v.note.Base == p.Base && v.note.Position <= p.size
	// A note without index entries that has walked far was written on a full disk.
	sparse := v.note.Index == 0 && v.note.Position > logfile.ScanChunk
	passed, known := v.passedEpochs(p)
	if !usable || sparse || !known || !v.useIndexes(p) {
		return
	}
	for _, e := range passed {
		v.epochs, _ = v.epochs.Assign(e.Epoch, max(e.Start, p.Base))
	}
	p.from = v.note.Position
	k.size, k.end = v.note.Position, v.note.Point
	k.firstAppend, k.lastAppend = v.note.FirstAppend, v.note.LastAppend
	k.maxTimestamp, k.maxLast = v.note.MaxTimestamp, v.note.MaxLast
	k.sparse = v.note.Position > 0
	if v.note.Transactional {
		k.transactions = &segmentTransactions{}
		p.indexed = v.l.transactions.read(p.seg) != nil
	}
	p.seg.position.sums.skip(v.note.Position)
}

// passedEpochs are those that begin in p before the last checkpoint. They matter where an older
// segment was scanned: from there on the stored ones do not count. known is false where p has to
// be read for them.
func (v *survey) passedEpochs(p *piece) (passed logfile.Epochs, known bool) {
	if len(v.epochs) == 0 {
		return nil, true
	}
	stored, ok := v.storedEpochs()
	return stored.CutSuffix(v.note.Point).Within(p.Base), ok
}

// useIndexes verifies the index files that the note speaks of, and has the segment go on from them.
func (v *survey) useIndexes(p *piece) bool {
	x := v.l.unstored(entries{})
	x.offsets.stored, x.offsets.crc = int(v.note.Index), v.note.IndexCRC
	x.times.stored, x.times.crc = int(v.note.Times), v.note.TimesCRC
	x.storedSize, x.storedEnd = v.note.Position, v.note.Point
	if v.files.lacks(p.seg.file(logfile.SuffixIndex)) || v.files.lacks(p.seg.file(logfile.SuffixTimeIndex)) {
		return false
	}
	if offsetFile.resume(p.seg, &x, &x.offsets) != nil || timeFile.resume(p.seg, &x, &x.times) != nil {
		return false
	}
	p.seg.index = x
	return true
}

// isKept reports whether everything in the log is durable without a sync, and stays so: nothing
// lies behind the durable end, and the journal keeps what the segments may lack.
func (v *survey) isKept() bool {
	return v.replay.Kept && v.end == max(v.synced, v.live.end) && v.end >= v.bounds.Start && !v.facts.torn && !v.facts.later &&
		v.noted && v.bounds.Cut == kafka.NoOffset && v.relisted == nil
}

// storedEpochs reads the leader epoch checkpoint; ok is false where there is none
// that can be used.
func (v *survey) storedEpochs() (logfile.Epochs, bool) {
	b, err := v.files.read(path.Join(v.l.dir, logfile.NameEpochs), logfile.EpochsFileMax)
	if err != nil {
		return nil, false
	}
	e, err := logfile.DecodeEpochs(b)
	return e, err == nil
}
