package log

import (
	"errors"
	"io"
	"slices"
	"sort"

	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
)

// indexes holds the offset index and the time index of a segment. A copy stays valid across appends and
// checkpoints, so a reader copies the value under Log.mu and searches it without the lock.
type indexes struct {
	edition edition
	offsets indexColumn[logfile.IndexEntry]
	times   indexColumn[logfile.TimeEntry]
	// The entries in the index files cover the first storedSize bytes of the segment, which end at the offset
	// storedEnd.
	storedSize int64
	storedEnd  kafka.Offset
	trimmed    bool // true if the index files are known to have no bytes after the stored entries
}

// indexColumn tracks the entries of an append-only index file. Only the entries that are not yet in the file are
// held in memory, in `tail`.
type indexColumn[E comparable] struct {
	stored int    // the number of entries in the file
	crc    uint32 // the checksum of the stored entries
	last   E      // the last stored entry; zero if the segment was already sealed at startup
	tail   []E
}

func (c *indexColumn[E]) len() int { return c.stored + len(c.tail) }

// newest returns the last index entry, or zero if there is none. It is valid only for a segment that is not sealed.
func (c *indexColumn[E]) newest() E {
	if n := len(c.tail); n > 0 {
		return c.tail[n-1]
	}
	return c.last
}

// noteStored drops the first n entries of the tail from memory, after they were written to the file as the bytes p.
func (c *indexColumn[E]) noteStored(n int, p []byte) {
	if n == 0 {
		return
	}
	c.stored, c.crc, c.last = c.stored+n, bin.UpdateCRC32C(c.crc, p), c.tail[n-1]
	c.tail = append([]E(nil), c.tail[n:]...)
}

// entries holds the complete offset and time indexes of a segment. They are needed in memory only for a truncation,
// a repair, or a lost index file.
type entries struct {
	offsets []logfile.IndexEntry
	times   []logfile.TimeEntry
}

// unstored returns indexes that hold all the given entries in memory only. The next checkpoint rewrites the index
// files from them.
func (l *Log) unstored(all entries) indexes {
	x := indexes{edition: l.cache.newEdition()}
	x.offsets.tail, x.times.tail = slices.Clip(all.offsets), slices.Clip(all.times)
	return x
}

// indexOf returns a snapshot of the indexes of the segment s.
func (l *Log) indexOf(s *Segment) indexes {
	l.mu.Lock()
	defer l.mu.Unlock()
	return s.index
}

// lastOf returns the last element for which `wanted` is true. All wanted elements must come before all unwanted
// elements.
func lastOf[E any](all []E, wanted func(E) bool) (e E, ok bool) {
	if i := sort.Search(len(all), func(i int) bool { return !wanted(all[i]) }); i > 0 {
		return all[i-1], true
	}
	return e, false
}

// floor returns the last entry of one index of the segment s for which `wanted` is true. It reads from disk only if
// the result lies before the last stored entry.
func (f *indexFile[E]) floor(s *Segment, x *indexes, c *indexColumn[E], wanted func(E) bool) (e E, ok bool, err error) {
	if e, ok := lastOf(c.tail, wanted); ok || c.stored == 0 {
		return e, ok, nil
	}
	if c.last != e && wanted(c.last) {
		return c.last, true, nil
	}
	page, err := f.pageWith(s, x, c, wanted)
	if errors.Is(err, errIndexLost) {
		var all entries
		all, err = s.log.rebuiltIndex(s, x.edition, x.storedSize, x.storedEnd)
		page = f.of(all)
	}
	e, ok = lastOf(page, wanted)
	return e, ok, err
}

// floorEntry returns the last offset index entry for which `wanted` is true, or zero if there is none.
func (x *indexes) floorEntry(s *Segment, wanted func(logfile.IndexEntry) bool) (logfile.IndexEntry, bool, error) {
	return offsetFile.floor(s, x, &x.offsets, wanted)
}

// floorTime returns the last time index entry for which `wanted` is true.
func (x *indexes) floorTime(s *Segment, wanted func(logfile.TimeEntry) bool) (logfile.TimeEntry, bool, error) {
	return timeFile.floor(s, x, &x.times, wanted)
}

// floorOffset returns the file position of the batch that holds the offset, or of an earlier batch.
func (x *indexes) floorOffset(s *Segment, offset kafka.Offset) (int64, error) {
	e, _, err := x.floorEntry(s, endsBy(s, offset))
	return int64(e.Position), err
}

// endsBy returns a predicate that accepts the index entries of batches whose last offset is at or below the given
// offset.
func endsBy(s *Segment, offset kafka.Offset) func(logfile.IndexEntry) bool {
	return func(e logfile.IndexEntry) bool { return int64(e.Last) <= int64(offset-s.base) }
}

// floorPosition returns the last indexed batch position at or below `limit`, or 0 if there is none.
func (x *indexes) floorPosition(s *Segment, limit int64) (int64, error) {
	e, _, err := x.floorEntry(s, func(e logfile.IndexEntry) bool { return int64(e.Position) <= limit })
	return int64(e.Position), err
}

// wholeIndex returns all index entries of the segment s. The caller must not modify them.
func (l *Log) wholeIndex(s *Segment) (all entries, err error) {
	l.mu.Lock()
	x, size, end := s.index, s.size, s.end
	l.mu.Unlock()
	if all.offsets, err = offsetFile.whole(s, &x, &x.offsets); err == nil {
		all.times, err = timeFile.whole(s, &x, &x.times)
	}
	if errors.Is(err, errIndexLost) {
		return l.rebuiltIndex(s, x.edition, size, end)
	}
	return all, err
}

// rebuiltIndex returns index entries rebuilt from the batch headers, as a substitute for missing or corrupt index
// files. The entries cover the first `size` bytes of s, which end at the offset `end`. The result is cached.
func (l *Log) rebuiltIndex(s *Segment, of edition, size int64, end kafka.Offset) (entries, error) {
	key := cacheKey{of, rebuiltIndex, size}
	if all, ok := l.cache.get(key).(entries); ok {
		return all, nil
	}
	fresh, _, err := l.reindex(s, size, end)
	if err != nil {
		return entries{}, err
	}
	all := entries{fresh.index.offsets.tail, fresh.index.times.tail}
	l.cache.put(key, all, cap(all.offsets)*offsetFile.heapSize+cap(all.times)*timeFile.heapSize)
	return all, nil
}

// reindex rebuilds the indexes of a segment from its batch headers, omitting the segment's skipped prefix. It
// continues after corrupt bytes, because without an index entry after the corruption the rest of the segment would
// count as corrupt too. The result `whole` is true if every batch was seen.
func (l *Log) reindex(s *Segment, size int64, end kafka.Offset) (fresh segmentState, whole bool, err error) {
	fresh = segmentState{origin: s.base, end: s.base, maxTimestamp: kafka.NoTimestamp, maxLast: kafka.NoOffset}
	interval := int64(l.settings().IndexIntervalBytes)
	l.mu.Lock()
	skip := s.skip
	l.mu.Unlock()
	w := logfile.NewWalk(s, s.name, skip, size)
	defer w.Close()
	behind := rest{from: s, name: s.name, size: size}
	whole = skip == 0
	for {
		at := w.Position
		h, err := w.Next()
		if errors.Is(err, io.EOF) {
			fresh.noteTime()
			return fresh, whole, nil
		}
		if _, corrupt := errors.AsType[*CorruptionError](err); corrupt {
			var r run
			var found bool
			if r, found, err = behind.find(at, fresh.end, end, end); err == nil && !found {
				r.at = size
			}
			w.Position, whole = r.at, false
			if err == nil {
				continue
			}
		}
		if err != nil {
			return segmentState{}, false, err
		}
		fresh.noteBatch(&h, at, interval)
	}
}

// writeIndexes appends the in-memory index entries of the snapshot k to the index files of s, and then frees the
// entries. The files of a closed segment must be fsynced, because they are never written again. The caller must
// have held the log's turn lock since taking k.
func (l *Log) writeIndexes(s *Segment, k *segmentState, durable bool) error {
	offsets, times := &k.index.offsets, &k.index.times
	now := l.indexOf(s)
	invariant.Check(now.offsets.stored == offsets.stored && now.times.stored == times.stored,
		"the index of %s was written meanwhile", s.name)
	how := extension{durable: durable, trim: !now.trimmed}
	offsetBytes, timeBytes := logfile.AppendIndex(nil, offsets.tail), logfile.AppendTimeIndex(nil, times.tail)
	if err := l.extend(s, logfile.SuffixIndex, offsetBytes, int64(offsets.stored)*logfile.IndexEntrySize, how); err != nil {
		return err
	}
	if err := l.extend(s, logfile.SuffixTimeIndex, timeBytes, int64(times.stored)*logfile.TimeIndexEntrySize, how); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	x := &s.index
	x.offsets.noteStored(len(offsets.tail), offsetBytes)
	x.times.noteStored(len(times.tail), timeBytes)
	x.storedSize, x.storedEnd, x.trimmed = k.size, k.end, true
	return nil
}
