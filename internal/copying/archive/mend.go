package archive

import (
	"context"
	"math"
	"slices"

	"holdfast/internal/copying/catalog"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/objects"
)

// errNoFit is damage that names no object, and so has the whole partition uploaded anew.
var errNoFit = objects.Errorf(objects.Corrupt, "a damaged object cannot be replaced alone, for no batch of the log ends where it does")

// mend replaces the damaged objects of the listing by new ones with the same offsets. They stay in the store for the earlier points.
func (u *Upload) mend(ctx context.Context) (err error) {
	if len(u.Flawed) == 0 {
		return nil
	}
	for i, e := range u.listing.Pages {
		if u.listing.Pages[i], err = u.mendPage(ctx, e); err != nil {
			return err
		}
	}
	u.listing.Chunks, err = u.mendAll(ctx, u.listing.Chunks)
	return err
}

// mendPage returns the entry itself for a page that is sound, and lists only sound chunks.
func (u *Upload) mendPage(ctx context.Context, e catalog.Entry) (catalog.Entry, error) {
	entries := []catalog.Entry{e}
	if !u.isFlawed(e) {
		if e.To <= u.Task.Log.Repair.From {
			return e, nil
		}
		page, err := u.page(ctx, u.dir(), e, u.listing.Start)
		if err != nil || !slices.ContainsFunc(page.Chunks, u.isFlawed) {
			return e, err
		}
		entries = page.Chunks
	}
	chunks, err := u.mendAll(ctx, entries)
	if err != nil {
		return e, err
	}
	return u.putPage(ctx, chunks)
}

func (u *Upload) isFlawed(e catalog.Entry) bool { return slices.Contains(u.Flawed, e.Name) }

// mendAll has chunks in the place of each damaged entry.
func (u *Upload) mendAll(ctx context.Context, entries []catalog.Entry) (all []catalog.Entry, _ error) {
	for _, e := range entries {
		if !u.isFlawed(e) {
			all = append(all, e)
			continue
		}
		chunks, err := u.uploadAgain(ctx, e)
		if err != nil {
			return nil, err
		}
		all = append(all, chunks...)
	}
	return all, nil
}

// uploadAgain stores the records of an entry. It goes on where an earlier Run has stopped.
func (u *Upload) uploadAgain(ctx context.Context, e catalog.Entry) ([]catalog.Entry, error) {
	part := u.parts[e.Name]
	if part == nil {
		from := max(e.From, u.listing.Start)
		part = &Upload{Archive: u.Archive, Replica: u.Replica, Previous: u.Previous, Next: u.Next, Rand: u.Rand, Buffers: u.Buffers,
			ChunkBytes: u.ChunkBytes, PageChunks: math.MaxInt, limit: e.To,
			Task: catalog.Task{Action: catalog.Extend, Start: from, From: from, Floor: e.To, Log: u.Task.Log}}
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
	return part.listing.Chunks, err
}

// within cuts off the batches from the limit of an upload on. What does not parse is left for convert to name.
func within(batches []byte, limit kafka.Offset) []byte {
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
