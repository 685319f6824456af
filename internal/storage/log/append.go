package log

import (
	"errors"
	"fmt"
	"math"

	"holdfast/internal/platform/invariant"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
)

// windowEveryBytes is how much is appended at most between two encodings of the
// producer table. It bounds what TruncateSuffix and recovery must read.
const windowEveryBytes = 64 << 20

// Span is where an append went: [Position, Position+Length) of Segment. It never
// crosses a segment. It is durable once Segment.SyncData was called after the
// append, or once a journal holds a copy.
type Span struct {
	Segment          *Segment
	Position, Length int64
	Base, End        kafka.Offset
	Epoch            kafka.LeaderEpoch // of the last batch
	Checksum         uint32            // CRC32C of the bytes
	Largest          int               // bytes of the largest batch
}

// Append writes whole batches at the end of the log: all of them or none. data
// is exactly the batches that headers describe, headers[0].BaseOffset is End,
// offsets follow each other and leader epochs do not fall. Offsets and epochs in
// the bytes are those of the headers already, and so are the checksums, which were
// verified. now is the append time.
//
// After an error nothing was appended. ErrTooLarge, a lack of permission and the errors of MayRetry leave
// the log as it was; after any other the log is offline. Append does not wait for the
// disk; nothing of data is kept.
func (l *Log) Append(data []byte, headers []record.Header, now kafka.Timestamp) (Span, error) {
	return l.AppendSummed(data, headers, now)
}

// AppendSummed is Append with what Sum said of each batch.
func (l *Log) AppendSummed(data []byte, headers []record.Header, now kafka.Timestamp, sums ...Sums) (Span, error) {
	if c := l.settings(); int64(len(data)) > c.SegmentBytes {
		return Span{}, fmt.Errorf("append %d bytes to %s, where segment.bytes is %d: %w", len(data), l.dir, c.SegmentBytes, ErrTooLarge)
	}
	return l.append(data, headers, now, appendOptions{sums: sums})
}

// AppendReplica is AppendSummed for what another replica has appended before: it was
// accepted, whatever segment.bytes is now. from are the dates that the records have there.
func (l *Log) AppendReplica(data []byte, headers []record.Header, now kafka.Timestamp, from Dates, sums ...Sums) (Span, error) {
	return l.append(data, headers, now, appendOptions{sums: sums, from: from})
}

// AppendUncached is AppendReplica for records that nobody is expected to read soon. Large ones bypass the page cache.
func (l *Log) AppendUncached(data []byte, headers []record.Header, now kafka.Timestamp, from Dates, sums ...Sums) (Span, error) {
	return l.append(data, headers, now, appendOptions{sums: sums, from: from, isUncached: true})
}

// appendOptions are what the kinds of Append differ in.
type appendOptions struct {
	sums       []Sums
	from       Dates
	isUncached bool
}

func (l *Log) append(data []byte, headers []record.Header, now kafka.Timestamp, o appendOptions) (Span, error) {
	s, err := l.place(data, headers, now, o.from)
	if err != nil {
		return Span{}, err
	}
	at := s.position.size
	isStaged, err := l.write(s, data, o.isUncached)
	if err != nil {
		return Span{}, err
	}
	s.position.size += int64(len(data))
	if !isStaged { // Otherwise a reader may get the bytes from the disk.
		s.trust.noteWritten(at, s.position.size, l.uptime())
	}
	s.position.sums.addBatches(data, headers, o.sums)

	last := &headers[len(headers)-1]
	l.mu.Lock()
	s.dateLocked(now, o.from)
	s.position.sums.handOver(&s.parked)
	if l.noteLocked(s, at, data, headers, now) {
		l.mu.given = l.mu.given.Gaps(data)
	}
	l.mu.Unlock()
	return Span{Segment: s, Position: at, Length: int64(len(data)), Base: headers[0].BaseOffset, End: last.End(), Epoch: last.LeaderEpoch,
		Checksum: spanChecksum(data, headers), Largest: largest(headers)}, nil
}

func largest(headers []record.Header) (size int) {
	for i := range headers {
		size = max(size, headers[i].Size())
	}
	return size
}

// combineFrom is the size of a batch from which on its own checksum is carried
// over instead of reading it again.
const combineFrom = 4 << 10

// spanChecksum is the CRC32C of data. The checksum of a batch covers everything
// behind the field itself, and it was verified; only what is before is summed anew.
func spanChecksum(data []byte, headers []record.Header) uint32 {
	if len(data) < combineFrom {
		return bin.CRC32C(data)
	}
	sum := uint32(0)
	for i := range headers {
		h := &headers[i]
		batch := data[:h.Size()]
		data = data[h.Size():]
		if len(batch) < combineFrom {
			sum = bin.UpdateCRC32C(sum, batch)
			continue
		}
		sum = bin.UpdateCRC32C(sum, batch[:record.ChecksumFrom])
		sum = bin.CombineCRC32C(sum, h.CRC, int64(h.Size()-record.ChecksumFrom))
	}
	return sum
}

// place returns the segment that the batches go to, a new one where the active
// one has no room for them.
func (l *Log) place(data []byte, headers []record.Header, now kafka.Timestamp, from Dates) (*Segment, error) {
	size, c := int64(len(data)), l.settings()
	l.mu.Lock()
	end, epoch := l.mu.end, l.mu.epochs.Latest()
	err := l.usableLocked()
	s := l.activeLocked()
	full := s.size > 0 && len(headers) > 0 &&
		(s.fullLocked(&c, size, headers[len(headers)-1].End()) || s.endsBeforeLocked(&c, headers[0].MaxTimestamp, now, from))
	l.mu.Unlock()
	l.checkAppend(size, headers, end, epoch)
	if err != nil {
		return nil, err
	}
	if size > logfile.SegmentBytesMax {
		return nil, fmt.Errorf("append %d bytes to %s, where a segment has at most %d: %w", size, l.dir, logfile.SegmentBytesMax,
			ErrTooLarge)
	}
	if !full {
		return s, nil
	}
	// A segment that is larger than it should be is better than an append that
	// fails for want of a file descriptor, takes the last one, or waits for the disk.
	fits := s.position.size+size <= logfile.SegmentBytesMax && headers[len(headers)-1].End()-1-s.base <= math.MaxInt32
	if fits && (!l.files.mayRoll() || !l.announceRoll()) {
		return s, nil
	}
	if err := l.roll(); err != nil {
		if harmless(err) && fits {
			return s, nil
		}
		return nil, err
	}
	return l.active(), nil
}

// checkAppend panics over what only a bug can ask for. It calls Check only to
// fail, because arguments of a call cost an allocation.
func (l *Log) checkAppend(want int64, headers []record.Header, end kafka.Offset, epoch kafka.LeaderEpoch) {
	size := int64(0)
	for i := range headers {
		h := &headers[i]
		if h.BaseOffset != end || h.LeaderEpoch < epoch {
			invariant.Unreachable("append to %s: batch %d has offset %d and epoch %d, want %d and %d or more",
				l.dir, i, h.BaseOffset, h.LeaderEpoch, end, epoch)
		}
		end, epoch = h.End(), h.LeaderEpoch
		size += int64(h.Size())
	}
	if size != want || len(headers) == 0 {
		invariant.Unreachable("append to %s: %d headers of %d bytes for %d", l.dir, len(headers), size, want)
	}
}

// fullLocked reports whether an append of size bytes up to end must go to the
// next segment.
func (s *Segment) fullLocked(c *Config, size int64, end kafka.Offset) bool {
	return s.size+size > c.SegmentBytes ||
		(s.index.offsets.len()+1)*logfile.IndexEntrySize > c.SegmentIndexBytes ||
		(s.index.times.len()+2)*logfile.TimeIndexEntrySize > c.SegmentIndexBytes ||
		s.transactions.isFull(c) ||
		end-1-s.base > math.MaxInt32
}

func (s *Segment) oldLocked(c *Config, now kafka.Timestamp) bool {
	return c.SegmentMs > 0 && s.firstAppend != kafka.NoTimestamp && int64(now-s.firstAppend) > c.SegmentMs
}

// write puts data at the writer's position of s, and reports whether it has staged them for a direct write. Where that
// fails, the segment is cut back to what it was, or the log goes offline.
func (l *Log) write(s *Segment, data []byte, isUncached bool) (isStaged bool, err error) {
	p, f, isJournaled := &s.position, s.writer(), l.settings().Journaled
	isDirect := isUncached && isJournaled && f.shouldStage(len(data))
	isReserved := l.reserve(f, p, int64(len(data)), isDirect)
	var taken bool
	switch {
	case isReserved && isDirect:
		taken, err = f.stage(data, p.size)
	case isReserved && isJournaled:
		taken, err = f.later(data, p.size)
	default:
		err = f.flushTail() // apart from the write: what fails here has changed nothing
	}
	if err != nil {
		err = fmt.Errorf("append to segment %s at %d: %w", s.name, p.size, err)
		if !errors.Is(err, vfs.ErrNoSpace) {
			l.fail(err)
		}
		return false, err
	}
	if taken {
		return isDirect, nil
	}
	_, err = f.WriteAt(data, p.size)
	if err == nil {
		return false, nil
	}
	err = fmt.Errorf("append to segment %s at %d: %w", s.name, p.size, err)
	if cutErr := f.Truncate(p.size); cutErr != nil {
		l.fail(errors.Join(err, cutErr))
		return false, err
	}
	p.allocated, p.reserved = p.size, false
	if !errors.Is(err, vfs.ErrNoSpace) {
		// A device that refuses a write for any other reason cannot be trusted
		// with the next one.
		l.fail(err)
	}
	return false, err
}

// noteLocked makes batches that were written at position at visible. It reports whether there
// is a gap among them.
func (l *Log) noteLocked(s *Segment, at int64, data []byte, headers []record.Header, now kafka.Timestamp) (gap bool) {
	c, from := l.settings(), at
	for i := range headers {
		h := &headers[i]
		gap = gap || h.IsGap()
		s.noteBatch(h, at, int64(c.IndexIntervalBytes))
		l.mu.recent.add(h.BaseOffset, s.base, at)
		l.assignEpochLocked(h.LeaderEpoch, h.BaseOffset)
		if h.Attributes.Transactional() {
			batch := data[at-from:][:h.Size()]
			s.noteTransactional(h, batch)
			l.transactions.seen.Store(true)
			l.transactions.apply(l.mu.table, h, batch, now)
		} else {
			l.mu.table.Apply(*h, now)
		}
		at += int64(h.Size())
		l.mu.size += int64(h.Size())
	}
	l.mu.end = s.end
	l.adoptChecksumsLocked()
	l.countProducersLocked()
	l.changedLocked()
	l.mu.sinceWindow += s.size - from
	if l.mu.sinceWindow >= windowEveryBytes {
		l.encodeWindowLocked(false)
	}
	return gap
}

// noteBatch adds the batch at position at to what is known of the segment. The
// index gets an entry for the first batch after more than interval bytes, as
// Kafka has it.
func (s *segmentState) noteBatch(h *record.Header, at, interval int64) {
	if h.Count <= h.LastOffsetDelta { // also one that was copied from a compacted log, and ends in a hole
		s.sparse = true
	}
	if !h.IsEmpty() && h.MaxTimestamp > s.maxTimestamp {
		s.maxTimestamp, s.maxLast = h.MaxTimestamp, h.End()-1
	}
	if offsets := &s.index.offsets; at-int64(offsets.newest().Position) > interval {
		offsets.tail = append(offsets.tail, logfile.IndexEntry{Last: int32(h.End() - 1 - s.origin), Position: int32(at)})
		s.noteTime()
	}
	s.size = at + int64(h.Size())
	s.end = h.End()
}

// noteTime adds the largest timestamp so far to the time index, unless an entry
// says so already.
func (s *segmentState) noteTime() {
	if s.maxLast == kafka.NoOffset {
		return
	}
	times, e := &s.index.times, logfile.TimeEntry{Timestamp: s.maxTimestamp, Last: int32(s.maxLast - s.origin)}
	if before := times.newest(); times.len() == 0 || e.Timestamp > before.Timestamp && e.Last > before.Last {
		times.tail = append(times.tail, e)
	}
}

// WriteOut writes what of the log is in memory only to its files. It waits for no disk.
// Where it fails the log is offline: the caller was about to count what no file has.
func (l *Log) WriteOut() error {
	for _, s := range l.unsealed() {
		f := s.unsyncedFile()
		if f == nil {
			continue
		}
		if err := f.flushToCache(); err != nil {
			err = fmt.Errorf("write segment %s: %w", s.name, err)
			l.fail(err)
			return err
		}
	}
	return nil
}

// Sync makes everything that was appended before the call durable in its segments, and
// notes nothing of it. Errors are those of Segment.SyncData.
func (l *Log) Sync() error {
	for _, s := range l.unsealed() {
		if err := s.SyncData(); err != nil {
			return err
		}
	}
	return nil
}

// unsealed are the segments that may hold what is not on the disk.
func (l *Log) unsealed() []*Segment {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := len(l.mu.segments) - 1
	for first > 0 && !l.mu.segments[first-1].sealed {
		first--
	}
	return l.mu.segments[first:]
}

// StartWriteback lets the disk begin with what was appended since the last call,
// so that the next sync finds little left to do. It promises nothing, and may wait
// for the disk.
func (l *Log) StartWriteback() { l.startWriteback(false) }

// startWriteback leaves the last block out, which would have to be written again, unless all
// is wanted.
func (l *Log) startWriteback(all bool) {
	l.mu.Lock()
	if l.mu.closed {
		l.mu.Unlock()
		return
	}
	s := l.activeLocked()
	size := s.size
	s.Retain()
	l.mu.Unlock()
	defer s.Release()
	f, err := s.open()
	if err != nil {
		return
	}
	defer s.done()
	if lazy, ok := f.(*lazyFile); ok {
		if lazy.writeStaged() != nil { // the next sync reports it
			return
		}
		size = lazy.written(size)
	}
	whole := size &^ (vfs.BlockSize - 1)
	to := whole
	if all {
		to = size
	}
	l.mu.Lock()
	from := min(s.begun, to)
	s.begun = whole
	l.mu.Unlock()
	if from < to {
		f.StartWriteback(from, to-from)
	}
}

// Writes is the file name of the segment that is being written.
func (l *Log) Writes() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.activeLocked().name
}

// Roll closes the active segment and begins a new one at End, unless the active
// one is empty or the roll waits for AllowRoll. It is the writer's.
func (l *Log) Roll() error {
	if err := l.usable(); err != nil {
		return err
	}
	l.mu.Lock()
	empty := l.activeLocked().size == 0
	l.mu.Unlock()
	if empty || !l.announceRoll() {
		return nil
	}
	return l.roll()
}

// RollExpired rolls when the active segment is older than segment.ms, or when
// all of it may be deleted by age, and reports whether it did. A scheduler calls
// it before Retain, under the writer's lock.
func (l *Log) RollExpired(now kafka.Timestamp, highWatermark kafka.Offset) (bool, error) {
	c := l.settings()
	l.mu.Lock()
	s := l.activeLocked()
	due := s.size > 0 && (s.oldLocked(&c, now) || (s.expiredLocked(&c, now) && s.end <= highWatermark))
	l.mu.Unlock()
	if !due || !l.files.mayRoll() {
		return false, nil
	}
	return true, l.Roll()
}

// roll begins a new segment at End. The old one is synced and gets its sidecar
// at the next checkpoint, so that rolling costs the writer one file creation.
func (l *Log) roll() error {
	end := l.End()
	next, err := l.openNew(end)
	if err != nil {
		if !harmless(err) {
			l.fail(err)
		}
		return fmt.Errorf("roll log %s: %w", l.dir, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	old := l.activeLocked()
	invariant.Check(old.end == end && old.base < end, "roll %s at %d, where segment %d ends at %d", l.dir, end, old.base, old.end)
	old.noteTime()
	old.closed = true
	l.files.noteRolled(l, old)
	l.exchangeLocked(len(l.mu.segments), len(l.mu.segments), next)
	l.encodeWindowLocked(true)
	l.changedLocked()
	return nil
}
