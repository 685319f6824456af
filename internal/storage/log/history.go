package log

import (
	"time"

	"holdfast/internal/protocol/kafka"
)

// Who reads what is no longer in memory would fill the page cache with bytes that nobody asks for
// again, and push out those that everybody does. So what a reader has brought in from the disk is
// dropped when it asks for what follows, unless memory is free (KeptHistory): by then the bytes have left
// the socket. All of this is advice to the system. It changes no answer, and a wrong guess costs a read from the disk.

const (
	// tailBytes at the end of a log are never history.
	tailBytes = 64 << 20
	// nearBytes: a reader leaves in memory what it has read while another one is at most so far
	// behind it. One that has gone away is soon farther.
	nearBytes = 64 << 20
	// dropUnit is the largest unit of the page cache, which drops only whole ones.
	dropUnit = 2 << 20
	// probeAhead is beyond what the system and the sender read ahead: whether a byte there is in
	// memory does not depend on the reader who asks.
	probeAhead = 4 << 20
	// sweepsMax is how many readers of a log are told apart.
	sweepsMax = 8
)

// sweep is the way of one reader through the history in a segment. Readers have no names: a read
// that begins where another one ended is taken to be the same reader's.
type sweep struct {
	next      kafka.Offset // where its last read ended
	base, end kafka.Offset // of the segment
	size      int64        // likewise
	at        int64        // where its last read began
	probed    int64        // it is known whether what lies below was in memory
	// [coldFrom, coldTo) was not, and has not been dropped.
	coldFrom, coldTo int64
	// coldNext is the same as coldTo for the next segment, as another reader has left it.
	coldNext int64
	writes   writesSeen
}

// writesSeen is what a reader knows of the writes to its disk.
type writesSeen struct {
	appended int64
	grewAt   time.Time
}

// stretch is bytes of the segment at base.
type stretch struct {
	base     kafka.Offset
	from, to int64
}

// sweeps are the readers of a log's history, the one that has read last at the end.
type sweeps []sweep

// resume takes the reader out that goes on at an offset, which is at a position of the segment at
// base. drop is what it has brought in and nobody needs any more.
func (all *sweeps) resume(offset, base kafka.Offset, position int64) (w sweep, drop stretch) {
	w = sweep{base: base, at: position}
	for i, old := range *all {
		if old.next != offset {
			continue
		}
		*all = append((*all)[:i], (*all)[i+1:]...)
		drop = stretch{old.base, old.coldFrom, old.coldTo}
		w.writes = old.writes
		passed := old.coldTo
		if old.base == base {
			passed, drop.to = position, min(position-position%dropUnit, old.coldTo)
			w.probed, w.coldFrom, w.coldTo = old.probed, max(drop.to, old.coldFrom), old.coldTo
			w.coldNext = old.coldNext
		} else {
			w.coldTo = old.coldNext
		}
		if drop.from < drop.to && all.bequeath(drop, passed) {
			drop = stretch{}
		}
		break
	}
	return w, drop
}

// bequeath leaves a stretch to the readers that are not far behind a position, if there are any.
func (all sweeps) bequeath(s stretch, passed int64) (needed bool) {
	for i := range all {
		switch w := &all[i]; {
		case w.base == s.base && w.at < s.to && passed-w.at <= nearBytes:
			w.cold(max(s.from, w.at), s.to)
			needed = true
		case w.end == s.base && w.size-w.at+passed <= nearBytes:
			w.coldNext, needed = max(w.coldNext, s.to), true
		}
	}
	return needed
}

// cold notes that [from, to) has come from the disk.
func (w *sweep) cold(from, to int64) {
	if w.coldFrom >= w.coldTo {
		w.coldFrom = from - from%dropUnit
	}
	w.coldTo = max(w.coldTo, to)
}

// add puts a reader back, if need be in the place of the one that has not read for longest.
func (all *sweeps) add(w sweep) {
	if len(*all) == sweepsMax {
		*all = append((*all)[:0], (*all)[1:]...)
	}
	*all = append(*all, w)
}

// historyLocked is the position in s at which the tail of the log begins, or 0.
func (l *Log) historyLocked(s *Segment) int64 {
	tail := int64(tailBytes)
	for i := len(l.mu.segments) - 1; tail > 0 && l.mu.segments[i] != s; i-- {
		tail -= l.mu.segments[i].size
	}
	return max(0, s.size-max(tail, 0))
}

// enter comes before a read of at most so many bytes at a position. It drops what the reader has
// left behind, and finds out whether what comes is in memory, before reading it changes that.
func (r *reading) enter(position, maxBytes int64) {
	if position >= r.history && !r.swept {
		return
	}
	r.l.mu.Lock()
	w, drop := r.l.mu.cursors.sweeps.resume(r.from, r.s.base, position)
	r.l.mu.Unlock()
	if drop.from < drop.to {
		r.l.kept.leave(r.l, drop)
	}
	if position >= r.history {
		return
	}
	if end := min(position+maxBytes, r.history); end > w.probed {
		w.probed = min(end+probeAhead, r.history)
		if !r.s.cached(w.probed - 1) {
			w.cold(position, w.probed)
		}
	}
	w.end, w.size = r.end, r.size
	r.sweep, r.sweeping = w, true
}

// aheadBytes is the piece in which what is not in memory is asked of the disk. A reader has two of them under way, however large
// its range is: a sync waits behind all reads that came before it.
const aheadBytes = 256 << 10

// quietAfter is how long after the last write a reader has the disk to itself.
const quietAfter = 250 * time.Millisecond

// sharesDisk reports whether records are being written. Otherwise the system's own reading ahead is faster than bringIn.
func (r *reading) sharesDisk(now time.Time) bool {
	if r.l.allAppended == nil {
		return false
	}
	seen := &r.sweep.writes
	if appended := r.l.allAppended(); appended != seen.appended {
		*seen = writesSeen{appended, now}
	}
	return now.Sub(seen.grewAt) < quietAfter
}

// bringIn waits for a cold range piece by piece, while the disk reads the next one. Behind the last piece that is the beginning
// of the reader's next range. It comes before the verification, which would ask for all at once.
func (s *Segment) bringIn(position, length int64) {
	var last [1]byte
	s.readAhead(position, aheadBytes)
	for end := position + length; position < end; position += aheadBytes {
		piece := min(aheadBytes, end-position)
		s.readAhead(position+aheadBytes, piece)
		_, _ = s.ReadAt(last[:], position+piece-1) // verifying it says what is wrong
	}
}

// readAhead has the disk begin with [off, off+n). The caller holds the segment.
func (s *Segment) readAhead(off, n int64) {
	s.beforeRead(off, off+n)
	if f, err := s.open(); err == nil { // else the read says what is wrong
		f.ReadAhead(off, n)
		s.done()
	}
}

func (s *Segment) drop(off, n int64) {
	defer s.revokePages(off, off+n)
	if f, err := s.open(); err == nil {
		f.DropCache(off, n)
		s.done()
	}
}

func (s *Segment) cached(off int64) bool {
	s.beforeRead(off, off+1) // asking starts a read
	f, err := s.open()
	if err != nil {
		return true
	}
	defer s.done()
	return f.Cached(off)
}
