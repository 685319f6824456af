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

// indexes are the two of a segment. A copy stays true while the segment grows and checkpoints pass, so a reader takes one under
// Log.mu and searches it without.
type indexes struct {
	edition edition
	offsets column[logfile.IndexEntry]
	times   column[logfile.TimeEntry]
	// The stored entries are those of the first storedSize bytes, which end at storedEnd.
	storedSize int64
	storedEnd  kafka.Offset
	trimmed    bool // the files were seen to end with the stored entries
}

// column is the entries of a file that only grows. Memory has just those that the file lacks.
type column[E comparable] struct {
	stored int    // entries that are in the file
	crc    uint32 // of these
	last   E      // of these; zero where a start has found the segment sealed
	tail   []E
}

func (c *column[E]) len() int { return c.stored + len(c.tail) }

// newest is the last entry of a segment that is not sealed, zero without one.
func (c *column[E]) newest() E {
	if n := len(c.tail); n > 0 {
		return c.tail[n-1]
	}
	return c.last
}

// noteStored forgets the first n entries of the tail, which the file has got as p.
func (c *column[E]) noteStored(n int, p []byte) {
	if n == 0 {
		return
	}
	c.stored, c.crc, c.last = c.stored+n, bin.UpdateCRC32C(c.crc, p), c.tail[n-1]
	c.tail = append([]E(nil), c.tail[n:]...)
}

// entries are whole indexes. Only a cut, a repair and the loss of an index file need them in memory.
type entries struct {
	offsets []logfile.IndexEntry
	times   []logfile.TimeEntry
}

// unstored returns indexes of which the files have nothing. The next checkpoint writes these anew.
func (l *Log) unstored(all entries) indexes {
	x := indexes{edition: l.cache.newEdition()}
	x.offsets.tail, x.times.tail = slices.Clip(all.offsets), slices.Clip(all.times)
	return x
}

// indexOf returns the indexes of s as they are now.
func (l *Log) indexOf(s *Segment) indexes {
	l.mu.Lock()
	defer l.mu.Unlock()
	return s.index
}

// lastOf returns the last entry that is wanted. Those that are come before those that are not.
func lastOf[E any](all []E, wanted func(E) bool) (e E, ok bool) {
	if i := sort.Search(len(all), func(i int) bool { return !wanted(all[i]) }); i > 0 {
		return all[i-1], true
	}
	return e, false
}

// floor is lastOf for one index of s. It reads the disk only for an entry before the last stored one.
func (f *indexFile[E]) floor(s *Segment, x *indexes, c *column[E], wanted func(E) bool) (e E, ok bool, err error) {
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

// floorEntry returns the last entry of the offset index that is wanted, zero without one.
func (x *indexes) floorEntry(s *Segment, wanted func(logfile.IndexEntry) bool) (logfile.IndexEntry, bool, error) {
	return offsetFile.floor(s, x, &x.offsets, wanted)
}

// floorTime returns the last entry of the time index that is wanted.
func (x *indexes) floorTime(s *Segment, wanted func(logfile.TimeEntry) bool) (logfile.TimeEntry, bool, error) {
	return timeFile.floor(s, x, &x.times, wanted)
}

// floorOffset returns a position at which a batch begins: the one that holds offset, or an earlier one.
func (x *indexes) floorOffset(s *Segment, offset kafka.Offset) (int64, error) {
	e, _, err := x.floorEntry(s, endsBy(s, offset))
	return int64(e.Position), err
}

// endsBy wants the entries of batches whose last offset is at or below offset.
func endsBy(s *Segment, offset kafka.Offset) func(logfile.IndexEntry) bool {
	return func(e logfile.IndexEntry) bool { return int64(e.Last) <= int64(offset-s.base) }
}

// floorPosition returns the last indexed position at or below limit, 0 without one. A batch begins there.
func (x *indexes) floorPosition(s *Segment, limit int64) (int64, error) {
	e, _, err := x.floorEntry(s, func(e logfile.IndexEntry) bool { return int64(e.Position) <= limit })
	return int64(e.Position), err
}

// wholeIndex returns all entries of s. Nobody may change them.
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

// rebuiltIndex takes the place of index files that are missing or wrong, for the first size bytes of s, which end at end.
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

// reindex makes the indexes of a segment from its headers, but those that nobody needs. It
// passes by what is wrong: without an entry behind that, everything there would count as wrong.
// whole says that it has seen every batch.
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
		if _, rot := errors.AsType[*CorruptionError](err); rot {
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

// writeIndexes brings the index files of s up to the entries of k, and forgets these. The files of a closed segment have to be
// synced: nobody writes them again. The caller has had the turn since it took k.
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
