package log

import (
	"fmt"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/logfile"
)

// Bytes go to a reader unverified only while they are trusted (trust.go) and in the page cache. That a page is there now does not
// say that it has never left: a read brings back its own pages and, by the system's read-ahead, many behind them, and an append
// brings back the page that it begins in. So whatever touches a segment's file first ends the trust in all that it may bring back.

const (
	// readAheadMax is how far behind its end a read may bring pages in: twice the largest window that systems are set to.
	readAheadMax = 32 << 20
	// askLeast is the least that the system is asked about. That spares the next small reads the call.
	askLeast = 64 << 10
)

var pageSize = vfs.PageSize()

// uptime is the time that trust goes by.
func (l *Log) uptime() time.Duration { return l.clock.Since(l.opened) }

// beforeRead comes before [from, to) of the file is read or sent. It reports whether all of that is trusted and in memory.
func (s *Segment) beforeRead(from, to int64) bool {
	now := s.log.uptime()
	first, after, fresh := s.trust.doubt(from, to, now)
	isTrusted := first >= after
	if isTrusted && fresh {
		return true
	}
	f, err := s.open()
	if err != nil { // the read says why
		s.trust.revoke(from, to)
		return false
	}
	defer s.done()
	if isTrusted {
		ahead, _, _ := s.trust.doubt(from, from+askLeast, now)
		for _, end := range [...]int64{max(to, min(ahead, from+askLeast)), to} {
			if f.Resident(from, end-from) {
				s.trust.noteSeen(from, end, now)
				return true
			}
		}
	}
	s.revokeEvicted(f, from, to+readAheadMax, now)
	return false
}

// beforeWrite comes before a write at a position of f, which is the segment's file without what waits in memory.
func (s *Segment) beforeWrite(f vfs.File, position int64) {
	from, now := position-position%pageSize, s.log.uptime()
	if _, _, fresh := s.trust.doubt(from, position, now); !fresh && from < position {
		s.revokeEvicted(f, from, position, now)
	}
}

// revokeEvicted ends the trust in each stretch of [from, to) of which a page is not in memory.
func (s *Segment) revokeEvicted(f vfs.File, from, to int64, now time.Duration) {
	for _, x := range s.trust.within(from-from%pageSize, to, now) {
		if !f.Resident(x.from, x.to-x.from) {
			s.revokePages(x.from, x.to)
		}
	}
}

// revokePages ends the trust in [from, to), and in all that shares a page with it.
func (s *Segment) revokePages(from, to int64) {
	s.trust.revoke(from-from%pageSize, (to+pageSize-1)/pageSize*pageSize)
}

func (s *Segment) revokeAll() { s.trust.revoke(0, logfile.SegmentBytesMax) }

// Confirm is for who sends a part of a Range later than it was read. What has left memory since then is verified again. After an
// error the bytes must not be sent, and the next Read says what is wrong.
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
	if end > s.size {
		return fmt.Errorf("send segment %s, which was cut meanwhile: %w", s.name, ErrOffsetOutOfRange)
	}
	return nil
}

// ReadConfirmed is Confirm and ReadAt.
func (s *Segment) ReadConfirmed(p []byte, off int64) error {
	if err := s.Confirm(off, int64(len(p))); err != nil {
		return err
	}
	return readFull(announced{s}, s.name, p, off)
}

// announced reads bytes of a segment for which beforeRead has just been called.
type announced struct{ s *Segment }

// ReadAt implements io.ReaderAt.
func (a announced) ReadAt(p []byte, off int64) (int, error) {
	f, err := a.s.open()
	if err != nil {
		return 0, err
	}
	defer a.s.done()
	return f.ReadAt(p, off)
}

// announcing reads a segment forwards in small steps, and calls beforeRead once for many of them.
type announcing struct {
	s    *Segment
	upTo int64
}

const announceBytes = 1 << 20

// ReadAt implements io.ReaderAt.
func (a *announcing) ReadAt(p []byte, off int64) (int, error) {
	if end := off + int64(len(p)); end > a.upTo {
		a.upTo = end + announceBytes
		a.s.beforeRead(off, a.upTo)
	}
	return announced{a.s}.ReadAt(p, off)
}
