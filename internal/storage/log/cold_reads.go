package log

import (
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
)

// A reader of old data shares the disk with the producers' fsyncs. This file detects such a reader, and loads its data in
// small pieces while records are written. The kernel alone decides how long the data stays cached (decisions/0060).

const (
	// tailBytes is the size of the newest part of a log, whose readers never count as cold.
	tailBytes = 64 << 20
	// probeAhead is how far ahead of a read the page cache is probed. The distance exceeds the read-ahead of the
	// kernel and of the sender, so the reader's own reads do not affect the result.
	probeAhead = 4 << 20
	// coldReadersMax is the number of readers of old data that are tracked per log.
	coldReadersMax = 8
)

// coldReader tracks the progress of one reader through old data in a segment. Readers are anonymous, so a read that
// starts where an earlier read ended is attributed to the same reader.
type coldReader struct {
	next   kafka.Offset // the offset at which the reader's last read ended
	base   kafka.Offset // the base offset of the segment
	probed int64        // the file position up to which the page cache has been probed
	coldTo int64        // the file position up to which the bytes probably come from the disk
	writes writesSeen
}

// writesSeen holds the data directory's count of appended bytes as a reader last saw it, and the time at which the
// count last changed.
type writesSeen struct {
	appended int64
	grewAt   time.Time
}

// coldReaders lists the readers of a log's old data. The reader that read most recently comes last.
type coldReaders []coldReader

// resume removes and returns the reader that continues at `offset` in the segment `base`, or a new reader if none does.
func (all *coldReaders) resume(offset, base kafka.Offset) coldReader {
	i := slices.IndexFunc(*all, func(w coldReader) bool { return w.next == offset })
	if i < 0 {
		return coldReader{base: base}
	}
	w := (*all)[i]
	*all = slices.Delete(*all, i, i+1)
	if w.base != base {
		return coldReader{base: base, writes: w.writes}
	}
	return w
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

// enter prepares a read of up to maxBytes at a file position. It checks whether the next data is cached before the
// read itself loads that data.
func (r *reading) enter(position, maxBytes int64) {
	if position >= r.history {
		return
	}
	r.l.mu.Lock()
	w := r.l.mu.cursors.sweeps.resume(r.from, r.s.base)
	r.l.mu.Unlock()
	if end := min(position+maxBytes, r.history); end > w.probed {
		w.probed = min(end+probeAhead, r.history)
		if !r.s.cached(w.probed - 1) {
			w.coldTo = w.probed
		}
	}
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

func (s *Segment) cached(off int64) bool {
	s.beforeRead(off, off+1) // on some file systems, probing the page cache starts a disk read
	f, err := s.open()
	if err != nil {
		return true
	}
	defer s.done()
	return f.Cached(off)
}
