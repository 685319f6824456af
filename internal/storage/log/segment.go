package log

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"

	"holdfast/internal/platform/invariant"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
)

// Segment is one .log file. While somebody holds it (Retain, or the Source of a
// Range), its bytes that were there stay what they are: a cut may take them away,
// so that reading them ends early, but other bytes never take their place.
//
// The zero value is not usable. Segments are made by a Log.
type Segment struct {
	log  *Log
	base kafka.Offset
	id   uint32 // of its files' names; 0: it did not take the place of others
	dir  string
	name string
	fsys vfs.FS
	// files counts its file while it is not the one that the log writes.
	files *Files
	// failed hears of the first failed write or sync.
	failed func(error)
	pieces *atomic.Int64 // Options.Pieces

	holders  atomic.Int32 // Retain minus Release
	entered  atomic.Bool  // the directory entry is durable
	complete atomic.Bool  // closed, and synced as a whole
	gone     atomic.Bool  // deleted or cut away as a whole
	used     atomic.Bool  // read since the last checkpoint; keeps the file open
	position writePosition
	wounds   atomic.Pointer[[]Wound] // known ones, ascending; replaced as a whole under Log.mu, nil without any
	trust    trust
	// failedLate is true once a Deferred has failed. All later reads verify first, so that lasting damage is an error of
	// one partition, and closes no further connections.
	failedLate atomic.Bool
	// refusesDirect is true once the file system has refused to bypass the page cache.
	refusesDirect atomic.Bool

	handle struct {
		sync.Mutex // a leaf; no I/O happens under it, but closing a file that nobody syncs
		file       vfs.File
		writable   bool
		use        fileUse
		retired    bool // no longer part of the log: close when the last holder goes
		users      int  // calls that are using file outside of the mutex
		// superseded were replaced by a writable one while somebody read from them.
		superseded []vfs.File
	}

	segmentState // guarded by Log.mu
}

// writePosition is where the writer writes next. Only the writer touches it.
type writePosition struct {
	size      int64
	allocated int64 // blocks are reserved up to here
	reserved  bool  // they are for certain
	sums      blockSums
	// canReserve is the result of vfs.CanReserve, once the first append has set checked.
	checked, canReserve bool
}

// segmentState is what a Log knows of a segment. Its mutex guards it.
type segmentState struct {
	origin kafka.Offset // the segment's base
	size   int64
	begun  int64 // the disk was told to begin with what is below
	end    kafka.Offset
	// closed: no more appends. The sidecar is written at the next checkpoint.
	closed bool
	sealed bool // the sidecar is on disk and the segment is synced
	sparse bool // a batch may have offsets without a record
	// changes counts how often stored bytes were cut off or mended.
	changes int

	index indexes
	// parked are the checksums of blocks that the writer has handed over; see parked.go.
	parked indexColumn[uint32]

	transactions *segmentTransactions // nil: it has no transactional batch

	firstAppend, lastAppend kafka.Timestamp // NoTimestamp: empty
	maxTimestamp            kafka.Timestamp
	maxLast                 kafka.Offset

	unsaid *CorruptionError // rot that was found by nobody who reads, until a scrub has told of it
	// skip is behind deleted batches, where some are wrong: nobody's way leads over them. The
	// blocks below excused hold such ones: of them the batches behind skip are verified, and
	// not the checksum.
	skip, excused int64
	// half is a wound of which nobody knows how much is written: what is read there now may
	// never reach the disk.
	half *Wound
	// sidecarLost: the sidecar of this sealed segment cannot be read, so its batches verify themselves.
	sidecarLost bool
	// wasResident is how many bytes at its end were in the page cache when the scrub came to it.
	wasResident int64
}

func newSegment(l *Log, base kafka.Offset) *Segment {
	return newNamed(l, logfile.SegmentName{Base: base})
}

func newNamed(l *Log, of logfile.SegmentName) *Segment {
	base := of.Base
	s := &Segment{base: base, id: of.ID, dir: l.dir, name: of.Path(l.dir, logfile.SuffixLog), fsys: l.fsys, files: l.files, failed: l.fail}
	s.log, s.pieces = l, l.pieces
	s.segmentState = segmentState{origin: base, end: base, firstAppend: kafka.NoTimestamp, lastAppend: kafka.NoTimestamp,
		maxTimestamp: kafka.NoTimestamp, maxLast: kafka.NoOffset, index: l.unstored(entries{})}
	return s
}

// Base is the first offset of the segment, which names its files.
func (s *Segment) Base() kafka.Offset { return s.base }

// file is the name, with its directory, of one of the segment's files.
func (s *Segment) file(suffix string) string {
	return logfile.SegmentName{Base: s.base, ID: s.id}.Path(s.dir, suffix)
}

// Name is the name of the .log file.
func (s *Segment) Name() string { return s.name }

// SyncData makes everything that was appended to the segment before the call
// durable, its directory entry included. An error is final: the log goes offline
// and the caller must not acknowledge anything more of the directory; but where
// no descriptor was left (vfs.NoDescriptor) nothing was begun, and the call may be
// repeated; so it may after vfs.ErrNoSpace. Of a segment that was deleted there is nothing left to make durable. It may be called
// concurrently with everything else.
func (s *Segment) SyncData() error {
	if s.complete.Load() {
		return nil
	}
	f, err := s.open()
	if s.gone.Load() {
		if err == nil {
			s.done()
		}
		return nil
	}
	if err != nil {
		return s.fail(err)
	}
	defer s.done()
	syncData := f.SyncData
	if lazy, ok := f.(*lazyFile); ok {
		syncData = lazy.syncUnstaged // What is staged after this flush belongs to a later sync.
		if err := lazy.flush(); errors.Is(err, vfs.ErrNoSpace) {
			return err // nothing was begun
		} else if err != nil {
			return s.fail(fmt.Errorf("sync segment %s: %w", s.name, err))
		}
		if err := s.writePieces(&lazy.dirty, pieceBytes); err != nil {
			return err
		}
	}
	if err := syncData(); err != nil {
		return s.fail(fmt.Errorf("sync segment %s: %w", s.name, err))
	}
	return s.enter()
}

// WriteOut gives the system what was appended to the segment before the call and is in
// memory only. A sync of the whole file system then makes it durable. It may wait for the disk.
func (s *Segment) WriteOut() error {
	if f := s.unsyncedFile(); f != nil {
		return f.flush()
	}
	return nil
}

// unsyncedFile returns the file that the segment is written through, or nil if the segment has nothing left to write.
func (s *Segment) unsyncedFile() *lazyFile {
	if s.complete.Load() || s.gone.Load() {
		return nil
	}
	s.handle.Lock()
	defer s.handle.Unlock()
	f, _ := s.handle.file.(*lazyFile)
	return f
}

// fail tells the log of an error that is final, and returns it.
func (s *Segment) fail(err error) error {
	if !vfs.NoDescriptor(err) {
		s.failed(err)
	}
	return err
}

// enter makes the directory entry durable, once.
func (s *Segment) enter() error {
	if s.entered.Load() {
		return nil
	}
	if err := s.fsys.SyncDir(s.dir); err != nil {
		return s.fail(fmt.Errorf("sync segment %s: %w", s.name, err))
	}
	s.entered.Store(true)
	return nil
}

// Retain holds the segment. Each call is matched by one Release.
func (s *Segment) Retain() { s.holders.Add(1) }

// Release lets go. The holder must not touch the segment afterwards.
func (s *Segment) Release() {
	left := s.holders.Add(-1)
	if left < 0 {
		invariant.Unreachable("segment %s released more often than retained", s.name)
	}
	if left == 0 {
		s.closeIfRetired()
	}
}

// OS is the operating system's file for sendfile, nil when there is none or it
// cannot be opened (ReadAt then says why). The caller holds the segment, uses
// explicit positions only, and must not close the file.
func (s *Segment) OS() *os.File {
	f, err := s.open()
	if err != nil {
		return nil
	}
	// A holder keeps the file open, so that it outlives this call's own use.
	defer s.done()
	return f.OS()
}

// ReadAt reads stored bytes, and does not verify them. The caller holds the segment.
func (s *Segment) ReadAt(p []byte, off int64) (int, error) {
	s.beforeRead(off, off+int64(len(p)))
	return checkedReader{s}.ReadAt(p, off)
}

// open returns the file, opening it for reading when it is not open. The caller
// calls done when it is through with it.
func (s *Segment) open() (vfs.File, error) {
	s.used.Store(true)
	h := &s.handle
	h.Lock()
	if h.file != nil {
		h.users++
		f := h.file
		h.Unlock()
		return f, nil
	}
	retired := h.retired
	h.Unlock()
	if retired {
		return nil, fmt.Errorf("open segment %s: %w", s.name, os.ErrClosed)
	}
	f, err := s.fsys.OpenFile(s.name, 0)
	if err != nil {
		return nil, fmt.Errorf("open segment: %w", err)
	}
	h.Lock()
	if h.file != nil { // somebody else was faster
		mine := f
		f = h.file
		h.users++
		h.Unlock()
		return f, mine.Close()
	}
	h.file = f
	s.countLocked(readOnly)
	h.users++
	h.Unlock()
	return f, nil
}

func (s *Segment) done() {
	h := &s.handle
	h.Lock()
	h.users--
	h.Unlock()
	s.closeIfRetired()
}

// closeIfRetired also closes a spare file where there are too many.
func (s *Segment) closeIfRetired() {
	h := &s.handle
	h.Lock()
	var files []vfs.File
	if h.users == 0 && s.holders.Load() == 0 {
		files, h.superseded = h.superseded, nil
		if h.file != nil && (h.retired || h.use == readOnly && s.files.hasTooManyReadOnly()) {
			files = append(files, h.file)
			h.file = nil
			s.countLocked(uncounted)
		}
	}
	h.Unlock()
	for _, f := range files {
		_ = f.Close() // nobody relies on it: it is gone, or was only read from
	}
}

// retire takes the segment out of the log: its file closes when the last holder
// lets go.
func (s *Segment) retire() {
	s.handle.Lock()
	s.handle.retired = true
	s.handle.Unlock()
	s.closeIfRetired()
}

// idle closes the file of a segment that nobody uses. It reopens when needed.
func (s *Segment) idle() error {
	if s.used.Swap(false) {
		return nil
	}
	h := &s.handle
	h.Lock()
	var f vfs.File
	if h.users == 0 && s.holders.Load() == 0 {
		f, h.file, h.writable = h.file, nil, false
		s.countLocked(uncounted)
	}
	h.Unlock()
	if f == nil {
		return nil
	}
	return f.Close()
}

// install gives the segment the file that it is written through.
func (s *Segment) install(f vfs.File) {
	s.handle.Lock()
	old := s.handle.file
	s.handle.file, s.handle.writable = &lazyFile{File: f, of: s}, true
	s.countLocked(uncounted)
	s.handle.Unlock()
	invariant.Check(old == nil, "segment %s is open already", s.name)
}

// openForWriting opens the file, creating it when create is set.
func (s *Segment) openForWriting(create bool) error {
	flag := vfs.Write
	if create {
		flag |= vfs.Create | vfs.Truncate
	}
	f, err := s.fsys.OpenFile(s.name, flag)
	if err != nil {
		return fmt.Errorf("open segment: %w", err)
	}
	s.install(f)
	return nil
}

// writer is the file that appends go through.
func (s *Segment) writer() *lazyFile {
	s.handle.Lock()
	defer s.handle.Unlock()
	if !s.handle.writable {
		invariant.Unreachable("segment %s is not open for writing", s.name)
	}
	return s.handle.file.(*lazyFile)
}

// readFull reads p at off; less is corruption, because the log says that the
// bytes are there, and so is a sector that the disk cannot read.
func (s *Segment) readFull(p []byte, off int64) error { return readFull(s, s.name, p, off) }

func readFull(from io.ReaderAt, name string, p []byte, off int64) error {
	err := vfs.ReadFull(from, p, off)
	switch {
	case err == nil:
		return nil
	case vfs.BadSector(err), errors.Is(err, io.ErrUnexpectedEOF):
		return &CorruptionError{File: name, Position: off, Offset: kafka.NoOffset, Cause: err}
	}
	return fmt.Errorf("read segment %s at %d: %w", name, off, err)
}
