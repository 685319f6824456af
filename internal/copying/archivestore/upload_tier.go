package archivestore

import (
	"context"
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
)

// addBlock adds a block to the current chunk. `read` has the append times of the segment that the block came from.
func (u *Upload) addBlock(b archive.Block, read partition.CopyResult) {
	now := u.Task.Log.Now
	first, last := now, now
	if read.Dates.IsKnown() {
		first, last = read.Dates.First, read.Dates.Last
	}
	if len(u.blocks) == 0 {
		u.age = 1 // The age 0 means that an entry has no age.
	}
	u.blocks, u.age = append(u.blocks, b), max(u.age, log.AgeFrom(b.MaxTimestamp, first, last, now))
}

// dateChunk adds the age, the largest timestamp and the uploader to the entry of the current chunk, if the task
// has them.
func (u *Upload) dateChunk(e *archive.Entry) {
	if !u.Task.Log.IsDated {
		return
	}
	e.Age, e.MaxTimestamp, e.Uploader = u.age, kafka.NoTimestamp, int64(u.Task.Log.Leader)+1
	for _, b := range u.blocks {
		e.MaxTimestamp = max(e.MaxTimestamp, b.MaxTimestamp)
	}
}

// date fills in the oldest age and the chunk count of the new manifest's record, if all entries have ages.
func (u *Upload) date(ctx context.Context, m *meta.Manifest) error {
	if !u.Task.Log.IsDated || !u.list.IsDated() {
		return nil
	}
	switch {
	case len(u.list.Pages) == 0:
		u.oldestAge = u.list.Chunks[0].Age
	case u.oldestAge == 0:
		first, err := u.firstChunks(ctx)
		if err != nil {
			return err
		}
		u.oldestAge = first.Chunks[0].Age
	}
	m.OldestAge, m.Chunks = u.oldestAge, int64(len(u.list.Pages)*archive.PageChunks+len(u.list.Chunks))
	return nil
}

// cutList drops the entries from the offset `end` on, so that the log can replace them. A page with offsets on both
// sides gives way to its chunks. A chunk always ends at meta.Tier.Evictable, because a manifest once ended there.
func (u *Upload) cutList(ctx context.Context, end kafka.Offset) error {
	l := &u.list
	if l.End() == end {
		return nil
	}
	if i := slices.IndexFunc(l.Pages, func(e archive.Entry) bool { return e.To > end }); i >= 0 {
		cut := l.Pages[i]
		if l.Pages, l.Chunks = l.Pages[:i], nil; cut.From < end {
			chunks, err := u.pageChunks(ctx, cut, end)
			if err != nil {
				return err
			}
			l.Chunks = chunks
		}
	}
	if l.Chunks = slices.DeleteFunc(l.Chunks, func(e archive.Entry) bool { return e.To > end }); l.End() != end {
		return fmt.Errorf("no chunk of manifest %s ends at offset %d, from which the log replaces it", archive.ObjectOf(u.Previous).Name,
			end)
	}
	return nil
}
