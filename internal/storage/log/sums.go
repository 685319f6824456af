package log

import (
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
)

// blockSums are the checksums of the blocks of a segment that is being written.
type blockSums struct {
	missing int      // so many leading blocks are not known
	ignore  int64    // bytes still to come that belong to the last of them
	parked  int      // of so many blocks after them, Segment.parked has the checksums
	full    []uint32 // of the blocks after those
	partial uint32
	filled  int // bytes in partial
}

// skip makes b describe a segment of size bytes of which nothing is known.
func (b *blockSums) skip(size int64) {
	blocks := (size + logfile.BlockSize - 1) / logfile.BlockSize
	*b = blockSums{missing: int(blocks), ignore: blocks*logfile.BlockSize - size}
}

// cut makes b describe the first size bytes; rest are those after the last full
// block. It is false, and changes nothing, where b lacks the checksums for that.
func (b *blockSums) cut(size int64, rest []byte) bool {
	full := int(size/logfile.BlockSize) - b.missing - b.parked
	if full < 0 {
		return false
	}
	b.full = b.full[:full]
	b.ignore = 0
	b.partial, b.filled = bin.CRC32C(rest), len(rest)
	return true
}

func (b *blockSums) add(p []byte) {
	if skip := min(b.ignore, int64(len(p))); skip > 0 {
		b.ignore -= skip
		p = p[skip:]
	}
	for len(p) > 0 {
		n := min(len(p), logfile.BlockSize-b.filled)
		b.partial = bin.UpdateCRC32C(b.partial, p[:n])
		b.filled += n
		p = p[n:]
		if b.filled == logfile.BlockSize {
			b.full = append(b.full, b.partial)
			b.partial, b.filled = 0, 0
		}
	}
}

// Sums are checksums of one batch that is to be appended: of what its own covers, and of the
// parts of that which lie before each end of a block of the segment. They spare the sidecar a
// second look at the bytes.
type Sums struct {
	Batch uint32   // record.Checksum
	first int      // bytes of the batch before the first end of a block
	ends  []uint32 // CRC32C of [record.ChecksumFrom, first + k BlockSize)
}

// Sum returns the checksums of a batch that will lie `ahead` bytes after the present end of the log. If it goes
// elsewhere, because another append or a roll comes between, its append reads the bytes again.
func (l *Log) Sum(batch []byte, ahead int) Sums {
	if len(batch) < combineFrom {
		return Sums{Batch: record.Checksum(batch)}
	}
	l.mu.Lock()
	size := l.activeLocked().size
	l.mu.Unlock()
	return sumsAt(size+int64(ahead), batch)
}

// sumsAt returns the checksums of batch at position at of a segment.
func sumsAt(at int64, batch []byte) Sums {
	s, from := Sums{first: logfile.BlockSize - int(at%logfile.BlockSize)}, record.ChecksumFrom
	if s.first >= record.HeaderSize && s.first <= len(batch) {
		s.ends = make([]uint32, 0, len(batch)/logfile.BlockSize+1)
		for end := s.first; end <= len(batch); end += logfile.BlockSize {
			s.Batch = bin.UpdateCRC32C(s.Batch, batch[from:end])
			s.ends, from = append(s.ends, s.Batch), end
		}
	}
	s.Batch = bin.UpdateCRC32C(s.Batch, batch[from:])
	return s
}

// addBatches is add for whole batches. `sums` has one entry for each of them, or none.
func (b *blockSums) addBatches(data []byte, headers []record.Header, sums []Sums) {
	for i := range sums {
		batch := data[:headers[i].Size()]
		if !b.addSummed(batch, headers[i].CRC, sums[i]) {
			b.add(batch)
		}
		data = data[len(batch):]
	}
	b.add(data)
}

// addSummed is add for one batch with the checksum crc, where s is right for it. Since s was
// made its header may have got another time and crc with it. All that is before the first
// end, so that the parts have the same checksums where the whole has.
func (b *blockSums) addSummed(batch []byte, crc uint32, s Sums) bool {
	if s.first < record.HeaderSize || b.ignore > 0 || b.filled+s.first != logfile.BlockSize || s.Batch != crc {
		return false
	}
	head := bin.UpdateCRC32C(b.partial, batch[:record.ChecksumFrom])
	if len(s.ends) == 0 { // The batch ends inside the block.
		b.partial = bin.CombineCRC32C(head, crc, int64(len(batch)-record.ChecksumFrom))
		b.filled += len(batch)
		return true
	}
	b.full = append(b.full, bin.CombineCRC32C(head, s.ends[0], int64(s.first-record.ChecksumFrom)))
	// What is behind a part has the checksum of both without that of the part.
	for k, end := range s.ends[1:] {
		b.full = append(b.full, bin.CombineCRC32C(s.ends[k], end, logfile.BlockSize))
	}
	b.filled = len(batch) - s.first - (len(s.ends)-1)*logfile.BlockSize
	b.partial = bin.CombineCRC32C(s.ends[len(s.ends)-1], s.Batch, int64(b.filled))
	return true
}

// all returns the checksums of every block, given those that are missing or parked.
func (b *blockSums) all(before []uint32) []uint32 {
	out := append(append(make([]uint32, 0, len(before)+len(b.full)+1), before...), b.full...)
	if b.filled > 0 {
		out = append(out, b.partial)
	}
	return out
}
