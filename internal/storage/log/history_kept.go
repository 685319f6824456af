package log

import (
	"math"
	"slices"
	"sync"

	"holdfast/internal/platform/vfs"
)

const (
	// History leaves a part of each memory free, so that appends push nothing out before it is given back.
	headroomPart  = 8
	headroomLeast = 64 << 20
	// keptMax is how many stretches are remembered: with segments of 1 GiB, more than a machine holds.
	keptMax = 4096
)

// KeptHistory is what readers have brought in from the disk, and what stays in the page cache because memory is free: for all
// logs of a directory. It is the first to go when memory is needed, for the system would begin with the ends of quiet logs.
// It is safe for concurrent use, and its mutex is a leaf.
type KeptHistory struct {
	fsys vfs.FS

	mu        sync.Mutex
	stretches []keptStretch // the oldest first
}

type keptStretch struct {
	l *Log
	stretch
}

// NewKeptHistory goes by the memory that a file system tells of.
func NewKeptHistory(fsys vfs.FS) *KeptHistory { return &KeptHistory{fsys: fsys} }

// room is how many more bytes history may take. It is below zero where some are to be given back.
func (k *KeptHistory) room() int64 {
	memories := vfs.Memories(k.fsys)
	if len(memories) == 0 {
		return math.MinInt64 + 1
	}
	room := int64(math.MaxInt64)
	for _, m := range memories {
		room = min(room, m.Free-max(m.Total/headroomPart, headroomLeast))
	}
	return room
}

// leave is told what a reader has left behind. Without room that goes, and what was kept stays: readers of more than fits
// would otherwise each push out what the next one begins with. k may be nil.
func (k *KeptHistory) leave(l *Log, s stretch) {
	gone := keptStretch{l, s}
	if k != nil && k.room() > 0 {
		gone = k.add(gone)
	}
	gone.drop()
}

// add returns the stretch that is forgotten instead, or the zero value.
func (k *KeptHistory) add(s keptStretch) (forgotten keptStretch) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for i := range slices.Backward(k.stretches) {
		if old := &k.stretches[i]; old.l == s.l && old.base == s.base && old.from <= s.to && s.from <= old.to {
			old.from, old.to = min(old.from, s.from), max(old.to, s.to)
			return keptStretch{}
		}
	}
	if len(k.stretches) == keptMax {
		forgotten, k.stretches = k.stretches[0], slices.Delete(k.stretches, 0, 1)
	}
	k.stretches = append(k.stretches, s)
	return forgotten
}

// IsEmpty reports whether there is nothing to give back.
func (k *KeptHistory) IsEmpty() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return len(k.stretches) == 0
}

// GiveBack drops the oldest until the memory has its headroom again.
func (k *KeptHistory) GiveBack() {
	for !k.IsEmpty() {
		lacking := -k.room()
		if lacking <= 0 {
			return
		}
		k.take(lacking).drop()
	}
}

// take cuts about so many bytes off the oldest stretch.
func (k *KeptHistory) take(bytes int64) (taken keptStretch) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.stretches) == 0 {
		return keptStretch{}
	}
	oldest := &k.stretches[0]
	taken = *oldest
	if bytes < taken.to-taken.from-dropUnit {
		taken.to = taken.from + (bytes/dropUnit+1)*dropUnit
		oldest.from = taken.to
	} else {
		k.stretches = slices.Delete(k.stretches, 0, 1)
	}
	return taken
}

// drop takes a stretch out of the page cache, if its segment is still there.
func (s keptStretch) drop() {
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
