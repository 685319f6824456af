package log

import (
	"bytes"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/logfile"
)

// A segment reserves as much space ahead of its end as it holds already, within these bounds. A large append may reserve
// more: a quarter of the segment, up to reserveLargeBytesMax. Its bytes then lie in long extents, which ext4 reads without
// a buffer head for each block, and a reservation seldom has to wait for a direct write.
const (
	reserveBytesMin      = 64 << 10
	reserveBytesMax      = 1 << 20
	reserveLargeBytesMax = 16 << 20
)

// largeAppend is the size from which an append counts as large.
const largeAppend = 256 << 10

// reserve reports whether disk space is reserved for the next n bytes of a segment, and reserves more when needed.
// Only such bytes may be buffered: otherwise a full disk would be noticed after the append has succeeded.
func (l *Log) reserve(f *lazyFile, p *writePosition, n int64, isDirect bool) bool {
	if !p.checked {
		p.checked, p.canReserve = true, vfs.CanReserve(f.File)
	}
	if !p.canReserve {
		return false
	}
	ahead, needed := min(max(p.size, reserveBytesMin, n), reserveBytesMax), p.size+n
	if n >= largeAppend || isDirect {
		ahead = max(ahead, min(p.size/4, reserveLargeBytesMax, l.settings().SegmentBytes-needed))
	}
	if isDirect && !f.isWritingDirectly() { // Reserving early spares a later append the wait for a direct write.
		needed += ahead / 2
	}
	if needed > p.allocated {
		if l.mayReserve != nil && !l.mayReserve(ahead) {
			ahead = 0
		}
		// The range begins at the segment's end, because the previous reservation may have failed.
		p.reserved = f.Preallocate(p.size, n+ahead) == nil
		p.allocated = p.size + n + ahead
	}
	return p.reserved
}

// endsInZeroes reports whether a scanned segment has only zeroes after its last valid batch. On some file systems,
// reserving space appends zeroes to the file, and versions before 0.5.0 reserved space there too. Corruption can look
// the same, so the caller must also know that no acknowledged offset is missing.
func (p *piece) endsInZeroes() bool {
	if p.ID != 0 { // a replacement is never appended to, and has reserved nothing
		return false
	}
	end := p.over.end()
	buffer := make([]byte, min(end-p.valid, logfile.ScanChunk))
	for at := p.valid; at < end; at += int64(len(buffer)) {
		buffer = buffer[:min(int64(len(buffer)), end-at)]
		if vfs.ReadFull(p.over, buffer, at) != nil || bytes.Count(buffer, []byte{0}) < len(buffer) {
			return false
		}
	}
	return true
}
