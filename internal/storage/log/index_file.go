package log

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sort"
	"sync"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/storage/logfile"
)

// An index file has one checksum, in the sidecar or the note. So it is read once from end to end, which leaves an outline: the
// first entry of each page, and the checksum of all that is before it. From then on a single page can be found and verified.

const (
	pageEntries = 512
	// pagesAtOnce are read with one call.
	pagesAtOnce = 16
)

// errIndexLost: an index file is missing, or is not what was written. The batches have to tell.
var errIndexLost = errors.New("the index is lost")

// indexFile is what tells the two kinds of index apart.
type indexFile[E comparable] struct {
	suffix             string
	diskSize, heapSize int // of an entry
	outline, page      cacheKind
	decode             func(b []byte, segmentSize int64) ([]E, error)
	encode             func(dst []byte, entries []E) []byte
	of                 func(entries) []E
}

var offsetFile = indexFile[logfile.IndexEntry]{
	suffix: logfile.SuffixIndex, diskSize: logfile.IndexEntrySize, heapSize: 8, outline: offsetOutline, page: offsetPage,
	decode: logfile.DecodeIndex, encode: logfile.AppendIndex,
	of: func(all entries) []logfile.IndexEntry { return all.offsets },
}

var timeFile = indexFile[logfile.TimeEntry]{
	suffix: logfile.SuffixTimeIndex, diskSize: logfile.TimeIndexEntrySize, heapSize: 16, outline: timeOutline, page: timePage,
	decode: func(b []byte, _ int64) ([]logfile.TimeEntry, error) { return logfile.DecodeTimeIndex(b) }, encode: logfile.AppendTimeIndex,
	of: func(all entries) []logfile.TimeEntry { return all.times },
}

// outline is of the first entries of an index file. It never changes.
type outline[E any] struct {
	prefix
	pages []pageMark[E]
}

// prefix is so many entries at the beginning of a file, and their checksum.
type prefix struct {
	entries int
	crc     uint32
}

type pageMark[E any] struct {
	first  E
	before uint32 // the checksum of the pages before
}

// pageWith returns the page that has the last stored entry that is wanted, nil where none is.
func (f *indexFile[E]) pageWith(s *Segment, x *indexes, c *column[E], wanted func(E) bool) ([]E, error) {
	o, err := f.outlineOf(s, x, c)
	if err != nil {
		return nil, err
	}
	i := sort.Search(len(o.pages), func(i int) bool { return !wanted(o.pages[i].first) }) - 1
	if i < 0 {
		return nil, nil
	}
	from, to := prefix{i * pageEntries, o.pages[i].before}, o.prefix
	if i+1 < len(o.pages) {
		to = prefix{from.entries + pageEntries, o.pages[i+1].before}
	}
	key := cacheKey{x.edition, f.page, int64(to.entries)}
	page, ok := s.log.cache.get(key).([]E)
	if ok {
		return page, nil
	}
	// The outline may be of a later checkpoint than x, and have entries beyond x.storedSize.
	err = f.scan(s, from, to, logfile.SegmentBytesMax, func(p []E, _ uint32) { page = p })
	if err != nil {
		return nil, err
	}
	s.log.cache.put(key, page, len(page)*f.heapSize)
	return page, nil
}

// outlineOf returns an outline that has at least the stored entries of c. Of a file that has grown it reads only what is new.
func (f *indexFile[E]) outlineOf(s *Segment, x *indexes, c *column[E]) (*outline[E], error) {
	cache := s.log.cache
	old, _ := cache.get(cacheKey{of: x.edition, kind: f.outline}).(*outline[E])
	if old != nil && old.entries >= c.stored {
		return old, nil
	}
	if cache.get(cacheKey{x.edition, rebuiltIndex, x.storedSize}) != nil {
		return nil, errIndexLost
	}
	o, known := &outline[E]{prefix: prefix{c.stored, c.crc}}, prefix{}
	if old != nil {
		whole := len(old.pages) - 1
		o.pages, known = slices.Clone(old.pages[:whole]), prefix{whole * pageEntries, old.pages[whole].before}
	}
	if err := f.scan(s, known, o.prefix, x.storedSize, o.add); err != nil {
		return nil, err
	}
	f.keep(cache, x.edition, o)
	return o, nil
}

func (o *outline[E]) add(page []E, before uint32) {
	o.pages = append(o.pages, pageMark[E]{page[0], before})
}

func (f *indexFile[E]) keep(cache *Cache, of edition, o *outline[E]) {
	cache.put(cacheKey{of: of, kind: f.outline}, o, cap(o.pages)*(f.heapSize+8))
}

// resume verifies the stored entries of c, and learns the last of them, so that appends can go on.
func (f *indexFile[E]) resume(s *Segment, x *indexes, c *column[E]) error {
	o := &outline[E]{prefix: prefix{c.stored, c.crc}}
	err := f.scan(s, prefix{}, o.prefix, x.storedSize, func(page []E, before uint32) {
		o.add(page, before)
		c.last = page[len(page)-1]
	})
	if err == nil && len(o.pages) > 1 { // the producer table is rebuilt next, and would have the file read again
		f.keep(s.log.cache, x.edition, o)
	}
	return err
}

// whole returns all entries of c.
func (f *indexFile[E]) whole(s *Segment, x *indexes, c *column[E]) ([]E, error) {
	var all []E
	add := func(page []E, _ uint32) { all = append(all, page...) }
	if err := f.scan(s, prefix{}, prefix{c.stored, c.crc}, x.storedSize, add); err != nil {
		return nil, err
	}
	return append(all, c.tail...), nil
}

// scan passes the entries between two prefixes to each, page by page, with the checksum of all before the page. They must
// ascend, lie in size bytes, and lead from one checksum to the other. Nothing that each has got counts after an error.
func (f *indexFile[E]) scan(s *Segment, from, to prefix, size int64, each func(page []E, before uint32)) error {
	var last []E
	crc, part := from.crc, filePart{f.suffix, from.entries * f.diskSize, to.entries * f.diskSize}
	err := readPages(s, part, pageEntries*f.diskSize, func(b []byte) error {
		page, err := f.decode(b, size)
		if err == nil && last != nil {
			_, err = f.decode(f.encode(f.encode(nil, last), page[:1]), size)
		}
		if err != nil {
			return errIndexLost
		}
		each(page, crc)
		crc, last = bin.UpdateCRC32C(crc, b), page[len(page)-1:]
		return nil
	})
	if err == nil && crc != to.crc {
		return errIndexLost
	}
	return err
}

var pageBuffers = sync.Pool{New: func() any { return new([]byte) }}

// filePart is the bytes [from, to) of a file beside a segment.
type filePart struct {
	suffix   string
	from, to int
}

// readPages passes a part to each, pageBytes at a time.
func readPages(s *Segment, part filePart, pageBytes int, each func([]byte) error) error {
	from, to := part.from, part.to
	if from >= to {
		return nil
	}
	file, err := s.fsys.OpenFile(s.file(part.suffix), 0)
	if err != nil {
		return unreadIndex(err)
	}
	defer file.Close()
	kept := pageBuffers.Get().(*[]byte)
	defer pageBuffers.Put(kept)
	for from < to {
		n := min(to-from, pagesAtOnce*pageBytes)
		*kept = slices.Grow((*kept)[:0], n)
		if err := vfs.ReadFull(file, (*kept)[:n], int64(from)); err != nil {
			return unreadIndex(err)
		}
		for page := range slices.Chunk((*kept)[:n], pageBytes) {
			if err := each(page); err != nil {
				return err
			}
		}
		from += n
	}
	return nil
}

// unreadIndex tells a file that is lost from one that may be read at the next try.
func unreadIndex(err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.ErrUnexpectedEOF) || vfs.BadSector(err) {
		return errIndexLost
	}
	return fmt.Errorf("read index: %w", err)
}
