package log

import (
	"time"

	"holdfast/internal/protocol/kafka"
)

// A consumer of old data would fill the page cache with bytes that are never read again, and evict the bytes that
// all other consumers need. The data that a reader loaded from disk is therefore dropped from the page cache at its
// next fetch, by which time the bytes have left the socket. The data stays if memory is free (see KeptHistory). All
// of this is only advice to the kernel: responses do not change, and a wrong guess costs one disk read.

const (
	// tailBytes is the size of the newest part of a log, which is never dropped from the page cache.
	tailBytes = 64 << 20
	// nearBytes is the distance within which a second reader counts as following the first. Data stays in the page
	// cache for such a reader. A reader that has stopped soon falls further back.
	nearBytes = 64 << 20
	// dropUnit is the largest allocation unit of the page cache. The kernel drops only whole units.
	dropUnit = 2 << 20
	// probeAhead is how far ahead of a read the page cache is probed. The distance exceeds the read-ahead of the
	// kernel and of the sender, so the reader's own reads do not affect the result.
	probeAhead = 4 << 20
	// coldReadersMax is the number of readers of old data that are tracked per log.
	coldReadersMax = 8
)

// coldReader tracks the progress of one reader through old data in a segment. Readers are anonymous, so a read that
// starts where an earlier read ended is attributed to the same reader.
type coldReader struct {
	next      kafka.Offset // the offset at which the reader's last read ended
	base, end kafka.Offset // the offset range of the segment
	size      int64        // the size of the segment in bytes
	at        int64        // the file position at which the last read began
	probed    int64        // the file position up to which the page cache has been probed
	// The bytes [coldFrom, coldTo) had to be loaded from disk, and have not yet been dropped from the page cache.
	coldFrom, coldTo int64
	// coldNext is the value of coldTo for the next segment, handed over by a reader that is further ahead.
	coldNext int64
	writes   writesSeen
}

// writesSeen holds the data directory's count of appended bytes as a reader last saw it, and the time at which the
// count last changed.
type writesSeen struct {
	appended int64
	grewAt   time.Time
}

// byteRange is the range of bytes [from, to) in the segment with the base offset `base`.
type byteRange struct {
	base     kafka.Offset
	from, to int64
}

// coldReaders lists the readers of a log's old data. The reader that read most recently comes last.
type coldReaders []coldReader

// resume removes and returns the reader that continues at `offset`, or a new reader if none does. The offset lies
// at `position` in the segment `base`. The result `drop` is the data that the reader loaded from disk and that no
// other reader needs.
func (all *coldReaders) resume(offset, base kafka.Offset, position int64) (w coldReader, drop byteRange) {
	w = coldReader{base: base, at: position}
	for i, old := range *all {
		if old.next != offset {
			continue
		}
		*all = append((*all)[:i], (*all)[i+1:]...)
		drop = byteRange{old.base, old.coldFrom, old.coldTo}
		w.writes = old.writes
		passed := old.coldTo
		if old.base == base {
			passed, drop.to = position, min(position-position%dropUnit, old.coldTo)
			w.probed, w.coldFrom, w.coldTo = old.probed, max(drop.to, old.coldFrom), old.coldTo
			w.coldNext = old.coldNext
		} else {
			w.coldTo = old.coldNext
		}
		if drop.from < drop.to && all.handOver(drop, passed) {
			drop = byteRange{}
		}
		break
	}
	return w, drop
}

// handOver assigns the cached range s to the readers that are at most nearBytes before the position `passed`, and
// reports whether there are any. Those readers drop the range later.
func (all coldReaders) handOver(s byteRange, passed int64) (needed bool) {
	for i := range all {
		switch w := &all[i]; {
		case w.base == s.base && w.at < s.to && passed-w.at <= nearBytes:
			w.markCold(max(s.from, w.at), s.to)
			needed = true
		case w.end == s.base && w.size-w.at+passed <= nearBytes:
			w.coldNext, needed = max(w.coldNext, s.to), true
		}
	}
	return needed
}

// markCold records that the bytes [from, to) were loaded from disk.
func (w *coldReader) markCold(from, to int64) {
	if w.coldFrom >= w.coldTo {
		w.coldFrom = from - from%dropUnit
	}
	w.coldTo = max(w.coldTo, to)
}

// add appends a reader to the list. If the list is full, the least recently active reader is dropped.
func (all *coldReaders) add(w coldReader) {
	if len(*all) == coldReadersMax {
		*all = append((*all)[:0], (*all)[1:]...)
	}
	*all = append(*all, w)
}

// historyLocked returns the position in the segment s at which the newest tailBytes of the log begin, or 0 if all
// of s is that recent.
func (l *Log) historyLocked(s *Segment) int64 {
	tail := int64(tailBytes)
	for i := len(l.mu.segments) - 1; tail > 0 && l.mu.segments[i] != s; i-- {
		tail -= l.mu.segments[i].size
	}
	return max(0, s.size-max(tail, 0))
}

// enter prepares a read of up to maxBytes at a file position. It drops the reader's earlier data from the page
// cache, and checks whether the next data is cached before the read itself loads that data.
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
			w.markCold(position, w.probed)
		}
	}
	w.end, w.size = r.end, r.size
	r.sweep, r.sweeping = w, true
}

// aheadBytes is the size of one disk request for uncached data. A reader has only two requests in flight, however
// large its fetch is, because an fsync waits for all earlier reads.
const aheadBytes = 256 << 10

// quietAfter is the time after the last append at which readers no longer need to leave disk capacity for writes.
const quietAfter = 250 * time.Millisecond

// sharesDisk reports whether records were recently appended to any log in the data directory. If not, the kernel's
// own read-ahead is faster than prefetch.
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

// prefetch loads an uncached range into the page cache piece by piece, requesting the next piece while waiting for
// the current one. The last request covers the start of the reader's next range. Call prefetch before checksum
// verification, which would request the whole range at once.
func (s *Segment) prefetch(position, length int64) {
	var last [1]byte
	s.readAhead(position, aheadBytes)
	for end := position + length; position < end; position += aheadBytes {
		piece := min(aheadBytes, end-position)
		s.readAhead(position+aheadBytes, piece)
		_, _ = s.ReadAt(last[:], position+piece-1) // the verification that follows reports any read error
	}
}

// readAhead starts an asynchronous read of the bytes [off, off+n). The caller must have retained the segment.
func (s *Segment) readAhead(off, n int64) {
	s.beforeRead(off, off+n)
	if f, err := s.open(); err == nil { // if the open fails, the actual read reports the error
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
	s.beforeRead(off, off+1) // probing the page cache starts a disk read
	f, err := s.open()
	if err != nil {
		return true
	}
	defer s.done()
	return f.Cached(off)
}
