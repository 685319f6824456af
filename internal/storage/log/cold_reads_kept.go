package log

import (
	"math"
	"slices"
	"sync"

	"holdfast/internal/platform/vfs"
)

const (
	// Cached old data must leave 1/headroomPart of memory free, and at least headroomLeast bytes. Appends then
	// evict nothing before the old data is released.
	headroomPart  = 8
	headroomLeast = 64 << 20
	// keptMax is the maximum number of tracked byte ranges. With 1 GiB segments, that covers more memory than a
	// machine has.
	keptMax = 4096
)

// KeptHistory tracks the old log data that readers loaded from disk and that stays in the page cache because memory
// is free. All logs of a data directory share one KeptHistory. This data is dropped first when memory is needed,
// because the kernel would evict the tails of idle logs instead. KeptHistory is safe for concurrent use, and takes
// no other lock while holding its mutex.
type KeptHistory struct {
	fsys vfs.FS

	mu     sync.Mutex
	ranges []keptRange // oldest first
}

type keptRange struct {
	l *Log
	byteRange
}

// NewKeptHistory returns an empty KeptHistory that gets the amount of free memory from fsys.
func NewKeptHistory(fsys vfs.FS) *KeptHistory { return &KeptHistory{fsys: fsys} }

// room returns how many more bytes of old data may stay in the page cache. A negative result is the amount that
// must be dropped.
func (k *KeptHistory) room() int64 {
	memories := vfs.MemoryLimits(k.fsys)
	if len(memories) == 0 {
		return math.MinInt64 + 1
	}
	room := int64(math.MaxInt64)
	for _, m := range memories {
		room = min(room, m.Free-max(m.Total/headroomPart, headroomLeast))
	}
	return room
}

// leave takes a byte range that a reader has finished with, and keeps the range cached if memory is free. Otherwise
// the new range is dropped rather than an older one, because readers of more data than fits would each evict what
// the next reader needs first. The receiver may be nil.
func (k *KeptHistory) leave(l *Log, s byteRange) {
	gone := keptRange{l, s}
	if k != nil && k.room() > 0 {
		gone = k.add(gone)
	}
	gone.drop()
}

// add tracks a cached byte range. It returns the oldest range if that had to be evicted from the list, or else the
// zero value.
func (k *KeptHistory) add(s keptRange) (forgotten keptRange) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for i := range slices.Backward(k.ranges) {
		if old := &k.ranges[i]; old.l == s.l && old.base == s.base && old.from <= s.to && s.from <= old.to {
			old.from, old.to = min(old.from, s.from), max(old.to, s.to)
			return keptRange{}
		}
	}
	if len(k.ranges) == keptMax {
		forgotten, k.ranges = k.ranges[0], slices.Delete(k.ranges, 0, 1)
	}
	k.ranges = append(k.ranges, s)
	return forgotten
}

// IsEmpty reports whether no old data is being kept in the page cache.
func (k *KeptHistory) IsEmpty() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return len(k.ranges) == 0
}

// GiveBack drops the oldest kept data from the page cache until enough memory is free again.
func (k *KeptHistory) GiveBack() {
	for !k.IsEmpty() {
		lacking := -k.room()
		if lacking <= 0 {
			return
		}
		k.take(lacking).drop()
	}
}

// take removes about `bytes` bytes from the start of the oldest range, and returns the removed part.
func (k *KeptHistory) take(bytes int64) (taken keptRange) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.ranges) == 0 {
		return keptRange{}
	}
	oldest := &k.ranges[0]
	taken = *oldest
	if bytes < taken.to-taken.from-dropUnit {
		taken.to = taken.from + (bytes/dropUnit+1)*dropUnit
		oldest.from = taken.to
	} else {
		k.ranges = slices.Delete(k.ranges, 0, 1)
	}
	return taken
}

// drop evicts the byte range from the page cache, if its segment still exists.
func (s keptRange) drop() {
	if s.from >= s.to {
		return
	}
	var segment *Segment
	s.l.mu.Lock()
	if found := floorSegment(s.l.mu.segments, s.base); !s.l.mu.closed && found.base == s.base {
		segment = found
		segment.Retain()
	}
	s.l.mu.Unlock()
	if segment != nil {
		segment.drop(s.from, s.to-s.from)
		segment.Release()
	}
}
