package archive

import "holdfast/internal/protocol/kafka"

// Retention selects the oldest entries of a tiered partition's manifest that the topic's settings no longer keep.
type Retention struct {
	Now kafka.Timestamp
	// Start is the partition's log start offset. Entries below it are deleted already, but may still be listed.
	Start kafka.Offset
	// Ms is the age above which an entry expires. A negative value expires nothing by age.
	Ms int64
	// Excess is by how many bytes the listed chunks and the log above them exceed retention.bytes.
	Excess int64
}

// IsOld reports whether records of the given age have expired. An age of 0 is unknown, and never expires.
func (r Retention) IsOld(age kafka.Timestamp) bool {
	return r.Ms >= 0 && age != 0 && int64(r.Now-age) > r.Ms
}

// End returns the offset below which all chunks of the list have expired. It calls `readPage` only for a page that has
// not expired as a whole. After an error, the offset is still valid for the entries before that page.
func (r Retention) End(l ChunkList, readPage func(Entry) (ChunkList, error)) (kafka.Offset, error) {
	for _, page := range l.Pages {
		// A timestamp in the future may hide a lower one whose time has come, and which makes its chunk younger.
		if (page.MaxTimestamp <= r.Now || page.To <= r.Start) && r.pass(page, page.Bytes) {
			continue
		}
		inner, err := readPage(page)
		if err != nil || !r.passChunks(inner.Chunks) {
			return r.Start, err
		}
	}
	r.passChunks(l.Chunks)
	return r.Start, nil
}

// passChunks advances Start over the leading chunks that have expired, and reports whether all have.
func (r *Retention) passChunks(chunks []Entry) bool {
	for _, e := range chunks {
		if !r.pass(e, int64(e.Size)) {
			return false
		}
	}
	return true
}

func (r *Retention) pass(e Entry, bytes int64) bool {
	isOld := e.Age != 0 && r.IsOld(e.AgeAt(r.Now))
	if e.To > r.Start && !isOld && (r.Excess <= 0 || r.Excess < bytes) {
		return false
	}
	r.Start, r.Excess = max(r.Start, e.To), r.Excess-bytes
	return true
}
