package log

import (
	"errors"
	"io"
	"slices"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/permit"
)

// Behind wrong bytes a segment goes on with batches that are right. So may be bytes inside of
// a wrong batch: the values of records can hold batches of any log. Those are not the
// segment's, and must not be taken for it.

// run is a stretch of right batches, each of which continues the one before.
type run struct {
	at, stop   int64
	from, next kafka.Offset
	last       bool // nothing is written behind it
}

// rest is what a segment goes on with behind wrong bytes.
type rest struct {
	from io.ReaderAt
	name string
	size int64
	runs []run // behind the first wrong bytes, and not passed yet
	read bool
}

// runsFrom lists the stretches behind a position.
func (x *rest) runsFrom(position int64) (all []run, err error) {
	size := x.size
	w := logfile.NewWalk(x.from, x.name, position, size)
	defer w.Close()
	s := logfile.Scan{From: x.from, Name: x.name, Size: size}
	for {
		if found, err := w.Resume(); err != nil || !found {
			return all, err
		}
		r := run{at: w.Position}
		h, err := w.Next()
		if err != nil {
			return nil, err
		}
		r.from, s.Position, s.Next, s.Epoch = h.BaseOffset, r.at, h.BaseOffset, kafka.NoLeaderEpoch
		for err == nil {
			_, _, err = s.Batch()
		}
		if _, rot := errors.AsType[*CorruptionError](err); !rot && s.Position < size && !vfs.BadSector(err) {
			return nil, err
		}
		r.stop, r.next, r.last = s.Position, s.Next, isUnwritten(x.from, s.Position, size)
		all = append(all, r)
		w.Position = r.stop - 1 // the next one begins there at the earliest
	}
}

// isUnwritten reports whether no batch begins at a position, not even a wrong one.
func isUnwritten(from io.ReaderAt, position, size int64) bool {
	var head [record.HeaderSize]byte
	n := min(size-position, record.HeaderSize)
	return n <= 0 || vfs.ReadFull(from, head[:n], position) == nil && head == [record.HeaderSize]byte{}
}

// find returns the stretch with which a segment goes on behind the wrong bytes at a position,
// where the offset next belongs. limit is where the next segment begins, NoOffset for the last
// one; that one goes at least up to want.
func (x *rest) find(position int64, next, limit, want kafka.Offset) (run, bool, error) {
	if !x.read {
		all, err := x.runsFrom(position)
		if err != nil {
			return run{}, false, err
		}
		x.runs, x.read = all, true
	}
	from := position + 1
	if after, ok := x.behindWrong(position, next); ok {
		from = after
	}
	x.runs = slices.DeleteFunc(x.runs, func(r run) bool { return r.at < from })
	var chosen []run // the last one first
	for _, r := range slices.Backward(x.runs) {
		switch {
		case r.from <= next: // what is wrong had an offset
			continue
		case limit != kafka.NoOffset && r.next > limit, limit == kafka.NoOffset && !r.last && r.from > want:
			continue
		}
		// Of two that contradict each other the longer one is the segment's.
		n := len(chosen)
		for n > 0 && chosen[n-1].from <= r.next && !chosen[n-1].last && chosen[n-1].stop-chosen[n-1].at < r.stop-r.at {
			n--
		}
		if n == 0 || chosen[n-1].from > r.next {
			chosen = append(chosen[:n], r)
		}
	}
	if len(chosen) == 0 {
		return run{}, false, nil
	}
	return chosen[len(chosen)-1], true, nil
}

// behindWrong is where a wrong batch ends whose header still leads to a stretch that
// continues it, or to the end: nothing in it is the segment's.
func (x *rest) behindWrong(position int64, next kafka.Offset) (int64, bool) {
	var head [record.HeaderSize]byte
	if x.size-position < record.HeaderSize || vfs.ReadFull(x.from, head[:], position) != nil {
		return 0, false
	}
	h, err := record.ParseHeader(head[:])
	after := position + int64(h.Size())
	if err != nil || h.BaseOffset != next || after > x.size {
		return 0, false
	}
	leads := slices.ContainsFunc(x.runs, func(r run) bool { return r.at == after && r.from == h.End() })
	return after, leads || isUnwritten(x.from, after, x.size)
}

// split puts what a segment goes on with into a file of its own, because the wrong bytes
// before it have no room for a gap. A crash in between leaves both, and the next attempt
// takes the file.
func (x *salvage) split(allowed permit.Permit, p *piece, s *logfile.Scan, r run, limit kafka.Offset) error {
	next := &piece{SegmentName: logfile.SegmentName{Base: r.from}, end: kafka.NoOffset, exists: true, size: s.Size - r.at,
		seg: newSegment(x.l, r.from)}
	if err := x.forget(next.SegmentName); err != nil {
		return err
	}
	unfinished := next.seg.name + logfile.SuffixTmp
	if err := x.write(unfinished, func(f vfs.File) error {
		return errors.Join(allowed.TruncateFile(f, next.size), copyBytes(f, p.over, r.at, s.Size))
	}); err != nil {
		return err
	}
	if err := allowed.Move(unfinished, next.seg.name); err != nil {
		return err
	}
	if err := x.l.fsys.SyncDir(x.l.dir); err != nil {
		return err
	}
	if err := x.unlist(r.from); err != nil { // before p ends earlier: the file counts from here on
		return err
	}
	if err := x.write(p.seg.name, func(f vfs.File) error { return allowed.TruncateFile(f, s.Position) }); err != nil {
		return err
	}
	if err := x.bridge(r.from); err != nil {
		return err
	}
	next.over = newOverlay(next.seg, next.size, next.Base, nil)
	x.v.pieces = append(x.v.pieces, next) // to be closed with the others
	return x.scan(next, limit)
}
