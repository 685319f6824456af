package log

import (
	"errors"
	"fmt"
	"io"
	"math"
	"path"
	"slices"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/permit"
)

// Somebody freed the disk with rm, or a disk has lost files: a log that lacks acknowledged
// records does not open. Where no other replica has them, an operator decides to go on with
// what is left. The log then starts at the oldest record that is there, and a gap takes the
// offsets of what is missing between others or at the end, so that none is given out again.
// What is taken out of a file is kept beside it.

// salvage is one look at a log that does not open, or its repair.
type salvage struct {
	l      *Log
	v      *survey
	reason string
	do     bool
	losses Losses
	filled []loss       // the losses with their markers, as a look has found them
	stale  kafka.Offset // the producer tables above it have to go; NoOffset: none
	next   kafka.Offset // everything below is settled
	kept   bool         // there are records below next
	rest   rest         // of the segment that is scanned
	// isTiered is true if the store may have records below the log, so that a loss must not raise the log start.
	isTiered bool
}

// Salvage says what acknowledged records the log in o.Dir lacks, and with do makes it open
// without them; the journal's entries are in its files then. Without any loss nothing is done.
// With an *UndecidedError, too, it says what is lacking.
func Salvage(o Options, replay Replay, reason string, do bool) (Losses, error) {
	look := &salvage{l: newLog(o), reason: reason}
	if lost, err := look.run(o, replay); err != nil || !do {
		return lost, err
	}
	if start := o.Tier.StartAfter(look.losses); start > look.v.bounds.Start {
		// The start rises before any gap is written, so that no crash leaves a gap in the place of stored records.
		if err := look.evictBelow(start); err != nil {
			return nil, fmt.Errorf("go on with log %s: %w", o.Dir, err)
		}
		_, err := Salvage(o, replay, reason, true)
		return look.losses, err
	}
	if err := look.reapLosses(); err != nil {
		return nil, fmt.Errorf("go on with log %s: %w", o.Dir, err)
	}
	x := &salvage{l: newLog(o), reason: reason, do: true, isTiered: o.Tier.Exists, filled: look.filled, stale: look.stale}
	return x.run(o, replay)
}

// reapLosses stores compaction.Ledger.BeforeLoss before any gap is written.
func (x *salvage) reapLosses() error {
	if len(x.losses) == 0 || !x.v.identity.Compacted {
		return nil
	}
	ledger, err := logfile.ReadLedger(x.l.fsys, x.l.dir, x.l.key)
	if _, isLost := errors.AsType[*CorruptionError](err); isLost {
		return nil // then everything counts as reaped
	}
	if err != nil {
		return err
	}
	ledger = ledger.BeforeLoss(x.losses[len(x.losses)-1].To)
	return vfs.WriteFile(x.l.fsys, path.Join(x.l.dir, logfile.NameLedger), logfile.EncodeLedger(ledger, x.l.key))
}

func (x *salvage) run(o Options, replay Replay) (Losses, error) {
	replay.Clean = false
	id, err := logfile.ReadIdentity(o.FS, o.Dir)
	if err != nil {
		return nil, err
	}
	x.v = &survey{l: x.l, replay: replay, identity: id}
	defer func() {
		for _, p := range x.v.pieces {
			p.seg.retire()
		}
	}()
	if err := x.v.look(); err != nil {
		return nil, err
	}
	if decide(x.v.facts).decision != stop {
		return nil, nil
	}
	if x.do && x.stale != kafka.NoOffset {
		x.l.disk.windows = x.v.inv.Windows
		if err := errors.Join(x.l.removeTables(x.stale), x.l.fsys.SyncDir(x.l.dir)); err != nil {
			return nil, fmt.Errorf("go on with log %s: %w", o.Dir, err)
		}
	}
	x.next = x.v.bounds.Start
	for i, p := range x.v.pieces {
		if err := x.piece(i, p); err != nil {
			return x.losses, fmt.Errorf("go on with log %s: %w", o.Dir, err)
		}
	}
	if x.next < x.v.want {
		x.losses.Add(x.next, x.v.want)
		if err := x.bridge(x.v.want); err != nil {
			return x.losses, fmt.Errorf("go on with log %s: %w", o.Dir, err)
		}
	}
	if !x.do {
		x.filled, x.stale, err = x.searchMarkers(o.Undecided)
		return x.losses, err
	}
	if len(x.losses) > 0 {
		given := logfile.ReadWaivers(o.FS, o.Dir, o.Key)
		for _, lost := range x.losses {
			given = given.Add(logfile.Waiver{Lost: lost, Text: x.reason})
		}
		if err := logfile.StoreWaivers(o.FS, o.Dir, o.Key, given); err != nil {
			return x.losses, fmt.Errorf("go on with log %s: %w", o.Dir, err)
		}
	}
	// Also where nothing is lost: files may be new, and the journal forgets what is in them.
	return x.losses, x.l.fsys.SyncDir(x.l.dir)
}

// piece settles what is missing before a segment and in it.
func (x *salvage) piece(i int, p *piece) error {
	if !p.exists && p.over != nil && len(p.over.patches) == 0 {
		return nil
	}
	if i == 0 && p.Base <= x.next {
		x.next = p.Base
	}
	if p.Base > x.next {
		x.losses.Add(x.next, p.Base)
		if err := x.bridge(p.Base); err != nil {
			return err
		}
	}
	if p.side != nil {
		x.next, x.kept = p.side.End, true
		return x.passEpochs(p)
	}
	limit := kafka.NoOffset
	if i+1 < len(x.v.pieces) {
		limit = x.v.pieces[i+1].Base
	}
	return x.scan(p, limit)
}

// passEpochs notes the newest leader epoch of a segment that is whole: a gap behind it has that.
func (x *salvage) passEpochs(p *piece) error {
	side, err := logfile.ReadSidecar(x.l.fsys, p.seg.file(logfile.SuffixSidecar))
	if _, bad := errors.AsType[*CorruptionError](err); bad {
		stored, _ := x.v.storedEpochs()
		epoch, _ := stored.At(p.side.End - 1)
		x.v.newest = max(x.v.newest, epoch)
		return nil
	}
	if err != nil {
		return err
	}
	x.v.newest = max(x.v.newest, side.Epochs.Latest())
	return nil
}

// bridge takes the offsets up to a place where records go on, or where they ended.
func (x *salvage) bridge(to kafka.Offset) error {
	from := x.next
	x.next = to
	if !x.do {
		return nil
	}
	if _, err := x.l.grant(permit.RecordedLost, from, to); err != nil {
		return err
	}
	if !x.kept && !x.isTiered { // the oldest are missing
		return x.l.storeBounds(logfile.Bounds{Start: to, Cut: x.v.bounds.Cut})
	}
	for ; from < to; from = min(to, from.Add(math.MaxInt32)) { // so many fit into a segment
		if err := x.bridgePart(from, min(to, from.Add(math.MaxInt32))); err != nil {
			return err
		}
	}
	return nil
}

// bridgePart makes a segment of one gap.
func (x *salvage) bridgePart(from, to kafka.Offset) error {
	markers := x.markersAt(from)
	g := record.Gap{Base: from, End: to, Epoch: max(x.v.newest, 0), Reason: x.reason, Size: len(markers) * markerSize}
	if int64(to-from) > int64(len(markers)) {
		g.Size += gapAlone
	}
	b, err := encodeGap(g, markers)
	if err != nil {
		return err
	}
	of := logfile.SegmentName{Base: from}
	if err := x.forget(of); err != nil {
		return err
	}
	if err := x.write(of.Path(x.l.dir, logfile.SuffixLog), func(f vfs.File) error {
		if _, err := f.WriteAt(b, 0); err != nil {
			return err
		}
		return f.Truncate(int64(len(b)))
	}); err != nil {
		return err
	}
	return x.unlist(from)
}

// markersAt are the markers of the loss that begins at an offset.
func (x *salvage) markersAt(from kafka.Offset) []lostMarker {
	if i := slices.IndexFunc(x.filled, func(l loss) bool { return l.From == from }); i >= 0 {
		return x.filled[i].markers
	}
	return nil
}

// unlist has a segment that took the place of others end where a new file begins, which is
// whole: before, that would count as one that was replaced.
func (x *salvage) unlist(from kafka.Offset) error {
	i, ok := x.v.stored.Covering(from)
	if !ok {
		return nil
	}
	if err := x.l.fsys.SyncDir(x.l.dir); err != nil {
		return err
	}
	m := slices.Clone(x.v.stored)
	if m[i].End = from; m[i].Base == from {
		m = slices.Delete(m, i, i+1)
	}
	x.v.stored = m
	return x.l.writeManifest(m)
}

// gapAlone is the size of a gap that stands alone, with room for a reason.
const gapAlone = 256

// scan goes over a segment without a sidecar, and over what is wrong in it. limit is where the
// next segment begins, NoOffset for the last one.
func (x *salvage) scan(p *piece, limit kafka.Offset) error {
	size := p.over.end()
	if x.do {
		if err := x.forget(p.SegmentName); err != nil {
			return err
		}
		// What the journal has is written first: its entries are not used again.
		if err := x.write(p.seg.name, func(f vfs.File) error {
			for _, e := range p.over.patches {
				if _, err := f.WriteAt(e.Payload, e.Position); err != nil {
					return err
				}
			}
			return nil
		}); err != nil {
			return err
		}
	}
	s := logfile.Scan{From: p.over, Name: p.seg.name, Size: size, Next: p.Base, Epoch: kafka.NoLeaderEpoch}
	x.rest = rest{from: p.over, name: p.seg.name, size: size}
	for {
		_, _, err := s.Batch()
		x.next, x.v.newest = s.Next, max(x.v.newest, s.Epoch)
		x.kept = x.kept || s.Position > 0
		if err == nil {
			continue
		}
		if _, rot := errors.AsType[*CorruptionError](err); !rot {
			if errors.Is(err, io.EOF) {
				return nil
			}
			return err
		}
		goesOn, err := x.over(p, &s, limit)
		if err != nil || !goesOn {
			return err
		}
	}
}

// over moves a scan over what is wrong to the next right batch, and puts a gap in between.
// Without one the segment is cut.
func (x *salvage) over(p *piece, s *logfile.Scan, limit kafka.Offset) (goesOn bool, err error) {
	r, goesOn, err := x.rest.find(s.Position, s.Next, limit, x.v.want)
	if err != nil {
		return false, err
	}
	if !goesOn {
		r.at, r.from = s.Size, s.Next
	}
	x.losses.Add(s.Next, r.from)
	if x.do {
		if err := x.keep(p, s.Position, r.at); err != nil {
			return false, err
		}
		allowed, err := x.l.grant(permit.RecordedLost, s.Next, r.from)
		if err != nil {
			return false, err
		}
		if !goesOn {
			return false, x.write(p.seg.name, func(f vfs.File) error { return allowed.TruncateFile(f, s.Position) })
		}
		gap, err := encodeGap(record.Gap{Base: s.Next, End: r.from, Epoch: max(s.Epoch, 0), Reason: x.reason,
			Size: int(r.at - s.Position)}, x.markersAt(s.Next))
		if errors.Is(err, record.ErrGapSize) {
			return false, x.split(allowed, p, s, r, limit)
		}
		if err == nil {
			err = x.write(p.seg.name, func(f vfs.File) error {
				_, err := f.WriteAt(gap, s.Position)
				return err
			})
		}
		if err != nil {
			return false, err
		}
	}
	s.Position, s.Next, s.Filled = r.at, r.from, 0
	x.next = r.from
	return goesOn, nil
}

// forget removes what speaks of the shape of a segment: a start finds it out, and removes the
// transaction index. Until then another attempt may need that.
func (x *salvage) forget(of logfile.SegmentName) error {
	for _, suffix := range [...]string{logfile.SuffixSidecar, logfile.SuffixIndex, logfile.SuffixTimeIndex} {
		if err := removeIfThere(x.l.fsys, of.Path(x.l.dir, suffix)); err != nil {
			return err
		}
	}
	return nil
}

// keep copies what is about to be overwritten or cut.
func (x *salvage) keep(p *piece, from, to int64) error {
	if from >= to || !p.exists {
		return nil
	}
	return x.l.setAside(p.over, p.Base, from, to)
}

// write changes a file durably.
func (x *salvage) write(name string, change func(vfs.File) error) error {
	return changeFile(x.l.fsys, name, change)
}

func changeFile(fsys vfs.FS, name string, change func(vfs.File) error) error {
	f, err := fsys.OpenFile(name, vfs.Write|vfs.Create)
	if err != nil {
		return err
	}
	if err = change(f); err == nil {
		err = f.SyncData()
	}
	return errors.Join(err, f.Close())
}

// setAside copies bytes of a segment to a directory beside it, where nothing reads them.
func (l *Log) setAside(segment io.ReaderAt, base kafka.Offset, from, to int64) error {
	dir := path.Join(l.dir, fmt.Sprintf("set-aside-%d", l.clock.Now().UnixMilli()))
	if err := l.fsys.MkdirAll(dir); err != nil {
		return err
	}
	kept := path.Join(dir, fmt.Sprintf("%s.%d", logfile.FileName(base, logfile.SuffixLog), from))
	err := changeFile(l.fsys, kept, func(f vfs.File) error { return copyBytes(f, segment, from, to) })
	if err != nil {
		return err
	}
	return errors.Join(l.fsys.SyncDir(dir), l.fsys.SyncDir(l.dir))
}

// copyBytes writes [from, to) to the beginning of a file. Of a bad sector it has what could be read.
func copyBytes(f vfs.File, segment io.ReaderAt, from, to int64) error {
	chunk := make([]byte, min(to-from, logfile.ScanChunk))
	for at := from; at < to; at += int64(len(chunk)) {
		chunk = chunk[:min(int64(len(chunk)), to-at)]
		if err := vfs.ReadFull(segment, chunk, at); err != nil && !vfs.BadSector(err) {
			return err
		}
		if _, err := f.WriteAt(chunk, at-from); err != nil {
			return err
		}
	}
	return nil
}
