package archivestore

import (
	"context"
	"errors"
	"math"
	"slices"

	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/objects"
)

// errMisaligned means that a damaged object cannot be replaced on its own. The error identifies no object, which
// causes the whole partition to be uploaded again.
var errMisaligned = objects.Errorf(objects.Corrupt, "a damaged object cannot be replaced alone, for no batch of the log ends where it does")

// repair replaces the damaged chunks and pages of the manifest with new objects for the same offsets. The damaged
// objects stay in the store, because earlier restore points list them.
func (u *Upload) repair(ctx context.Context) (err error) {
	if len(u.DamagedNames) == 0 {
		return nil
	}
	for i, e := range u.list.Pages {
		if u.list.Pages[i], err = u.repairPage(ctx, e); err != nil {
			return err
		}
	}
	u.list.Chunks, err = u.repairEntries(ctx, u.list.Chunks)
	return err
}

// repairPage returns the entry of a replacement for the page `e`. It returns `e` unchanged if neither the page nor
// any of its chunks is damaged.
func (u *Upload) repairPage(ctx context.Context, e archive.Entry) (archive.Entry, error) {
	entries := []archive.Entry{e}
	if u.isDamaged(e) && (u.isEvicted(e) || u.Evicted.known(e) != nil) {
		var err error
		if entries, err = u.pageChunks(ctx, e, e.To); errors.Is(err, ErrEvictedLost) {
			return e, nil
		} else if err != nil {
			return e, err
		}
	} else if !u.isDamaged(e) {
		if e.To <= u.Task.Log.Repair.From {
			return e, nil
		}
		page, err := u.readPage(ctx, u.dir(), e, u.list.Start)
		if err != nil || !slices.ContainsFunc(page.Chunks, u.isDamaged) {
			return e, err
		}
		entries = page.Chunks
	}
	chunks, err := u.repairEntries(ctx, entries)
	if errors.Is(err, ErrEvictedLost) {
		return e, nil
	}
	if err != nil {
		return e, err
	}
	return u.putPage(ctx, chunks)
}

func (u *Upload) isDamaged(e archive.Entry) bool { return slices.Contains(u.DamagedNames, e.Name) }

// repairEntries returns `entries` with each damaged entry replaced by newly uploaded chunks.
func (u *Upload) repairEntries(ctx context.Context, entries []archive.Entry) (all []archive.Entry, _ error) {
	for _, e := range entries {
		if !u.isDamaged(e) {
			all = append(all, e)
			continue
		}
		chunks, err := u.replaceChunk(ctx, e)
		if err != nil {
			return nil, err
		}
		all = append(all, chunks...)
	}
	return all, nil
}

// uploadAgain uploads the offset range of the entry `e` from the log, and returns the new chunks. It resumes where
// an earlier Run stopped.
func (u *Upload) uploadAgain(ctx context.Context, e archive.Entry) ([]archive.Entry, error) {
	// A chunk must still end at Evictable; see cutList. The names identify the nested uploads.
	if at := u.Task.Log.Evictable; max(e.From, u.Task.Start) < at && at < e.To && u.Task.KeepsEvicted() {
		below, err := u.uploadAgain(ctx, archive.Entry{Object: e.Object, From: e.From, To: at})
		if err != nil {
			return nil, err
		}
		above, err := u.uploadAgain(ctx, archive.Entry{Object: archive.Object{Name: "rest of " + e.Name}, From: at, To: e.To})
		return slices.Concat(below, above), err
	}
	part := u.parts[e.Name]
	if part == nil {
		from := max(e.From, u.Task.Start)
		part = &Upload{Archive: u.Archive, Replica: u.Replica, Previous: u.Previous, Next: u.Next, Rand: u.Rand, Buffers: u.Buffers,
			ChunkBytes: u.ChunkBytes, PageChunks: math.MaxInt, limit: e.To,
			Task: archive.Task{Action: archive.Extend, Start: from, From: from, Floor: e.To, Log: u.Task.Log}}
	}
	err := part.fill(ctx)
	u.Stored, u.Names, u.Failed = u.Stored+part.Stored, append(u.Names, part.Names...), append(u.Failed, part.Failed...)
	part.Stored, part.Names, part.Failed = 0, nil, nil
	if part.HasProgress() {
		if u.parts == nil {
			u.parts = map[string]*Upload{}
		}
		u.parts[e.Name] = part
	}
	return part.list.Chunks, err
}

// batchesBelow drops the batches that begin at or after the offset `limit`; a limit of 0 drops nothing. Unparsable
// bytes are kept, so that package mirror reports them.
func batchesBelow(batches []byte, limit kafka.Offset) []byte {
	for rest := batches; limit > 0 && len(rest) >= record.HeaderSize; {
		h, err := record.ParseHeader(rest)
		if err != nil || h.Size() > len(rest) {
			break
		}
		if h.BaseOffset >= limit {
			return batches[:len(batches)-len(rest)]
		}
		rest = rest[h.Size():]
	}
	return batches
}
