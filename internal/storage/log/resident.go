package log

import (
	"fmt"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/logfile"
)

// Bytes are sent to a reader without verification only while they are trusted (see trust.go) and in the page cache.
// A cached page may have been evicted and loaded again: a read loads its own pages and, through read-ahead, many
// later pages, and an append loads the page in which it starts. Every access to a segment file therefore first
// revokes the trust in the evicted pages that it could reload.

const (
	// readAheadMax is how far past its end a read may load pages. The value is twice the largest read-ahead window
	// that systems are configured with.
	readAheadMax = 32 << 20
	// residentCheckMin is the minimum number of bytes whose presence in the page cache is checked at once. Checking
	// ahead saves the system call for the next small reads.
	residentCheckMin = 64 << 10
	// revokeMin is the size of a range at which the search for its missing pages ends. Verifying the range costs about
	// as much as searching on.
	revokeMin = 64 << 10
)

var pageSize = vfs.PageSize()

// uptime returns the time since the log was opened. The expiry of trusted byte ranges is measured on this clock.
func (l *Log) uptime() time.Duration { return l.clock.Since(l.opened) }

// beforeRead must be called before the bytes [from, to) of the file are read or sent. It reports whether the whole
// range is already verified and still in the page cache.
func (s *Segment) beforeRead(from, to int64) bool {
	now := s.log.uptime()
	first, after, fresh := s.trust.unverified(from, to, now)
	isTrusted := first >= after
	if isTrusted && fresh {
		return true
	}
	f, err := s.open()
	if err != nil { // the read that follows reports the error
		s.trust.revoke(from, to)
		return false
	}
	defer s.done()
	if isTrusted {
		ahead, _, _ := s.trust.unverified(from, from+residentCheckMin, now)
		for _, end := range [...]int64{max(to, min(ahead, from+residentCheckMin)), to} {
			if f.Resident(from, end-from) {
				s.trust.noteSeen(from, end, now)
				return true
			}
		}
	}
	s.revokeEvicted(f, from, to+readAheadMax, now)
	return false
}

// beforeWrite must be called before a write at a position of the segment's unbuffered file f. The write may reload
// its first page from disk, so that page stops being trusted if it was evicted.
func (s *Segment) beforeWrite(f vfs.File, position int64) {
	from, now := position-position%pageSize, s.log.uptime()
	if _, _, fresh := s.trust.unverified(from, position, now); !fresh && from < position {
		s.revokeEvicted(f, from, position, now)
	}
}

// revokeEvicted revokes the trust in the pages of [from, to) that are missing from the page cache.
func (s *Segment) revokeEvicted(f vfs.File, from, to int64, now time.Duration) {
	for _, x := range s.trust.within(from-from%pageSize, to, now) {
		s.revokeMissing(f, x.from, x.to)
	}
}

// revokeMissing reports whether a page of [from, to) is missing from the page cache, and revokes the trust in a range
// around each such page. It bisects, because a kernel that reclaims idle memory evicts a few scattered pages, and all
// other pages need no second verification.
func (s *Segment) revokeMissing(f vfs.File, from, to int64) (missing bool) {
	if f.Resident(from, to-from) {
		return false
	}
	// A range that lacks both its ends is probably evicted as a whole, and bisecting it would save nothing.
	if to-from > max(revokeMin, 2*pageSize) && (f.Resident(from, 1) || f.Resident(to-1, 1)) {
		middle := (from + to) / 2 / pageSize * pageSize
		inFirst, inSecond := s.revokeMissing(f, from, middle), s.revokeMissing(f, middle, to)
		if inFirst || inSecond {
			return true
		}
		// The missing page has just been loaded again, and could be any page of the range.
	}
	s.revokePages(from, to)
	return true
}

// revokePages revokes the trust in every page that overlaps the bytes [from, to), so that those pages are verified
// again.
func (s *Segment) revokePages(from, to int64) {
	s.trust.revoke(from-from%pageSize, (to+pageSize-1)/pageSize*pageSize)
}

func (s *Segment) revokeAll() { s.trust.revoke(0, logfile.SegmentBytesMax) }

// Confirm must be called before sending a part of a Range that was read earlier. It verifies any bytes that have
// left the page cache since then. After an error the bytes must not be sent, and the next Read reports the problem.
func (s *Segment) Confirm(position, length int64) error {
	l, end := s.log, position+length
	if w := s.woundIn(position, end); w != nil {
		return w.rot(s)
	}
	if s.beforeRead(position, end) {
		return nil
	}
	if err := l.verifyDoubted(s, position, end); err != nil {
		l.takeDown(err)
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if end > s.size || position < s.skip { // verifyDoubted leaves out both kinds of bytes.
		return fmt.Errorf("send segment %s, which was cut meanwhile: %w", s.name, ErrOffsetOutOfRange)
	}
	return nil
}

// ReadConfirmed calls Confirm for the bytes at the position `off`, and then reads them into p.
func (s *Segment) ReadConfirmed(p []byte, off int64) error {
	if err := s.Confirm(off, int64(len(p))); err != nil {
		return err
	}
	return readFull(checkedReader{s}, s.name, p, off)
}

// checkedReader reads bytes of a segment for which the caller has just called beforeRead.
type checkedReader struct{ s *Segment }

// ReadAt implements io.ReaderAt.
func (a checkedReader) ReadAt(p []byte, off int64) (int, error) {
	f, err := a.s.open()
	if err != nil {
		return 0, err
	}
	defer a.s.done()
	return f.ReadAt(p, off)
}

// scanReader reads a segment sequentially in small steps, and calls beforeRead once for many steps.
type scanReader struct {
	s    *Segment
	upTo int64
}

const scanAheadBytes = 1 << 20

// ReadAt implements io.ReaderAt.
func (a *scanReader) ReadAt(p []byte, off int64) (int, error) {
	if end := off + int64(len(p)); end > a.upTo {
		a.upTo = end + scanAheadBytes
		a.s.beforeRead(off, a.upTo)
	}
	return checkedReader{a.s}.ReadAt(p, off)
}
