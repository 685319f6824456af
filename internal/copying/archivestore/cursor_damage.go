package archivestore

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// Rebuilding makes the cursor rebuild a manifest or page that is missing or corrupt, and returns the cursor. `point`
// is the restore point that has the cursor's partition. The cursor calls `rebuilt` with the damage that it has worked
// around. A cursor that verifies a restore point must not rebuild.
func (c *Cursor) Rebuilding(point meta.PointID, rebuilt func(damage error)) *Cursor {
	c.point, c.rebuilt = point, rebuilt
	return c
}

// orRebuilt returns a replacement for the manifest or page `e`, whose read has failed with `damage`. It returns that
// error if the cursor does not rebuild, or if the store itself fails.
func (c *Cursor) orRebuilt(ctx context.Context, e archive.Entry, damage error) (archive.ChunkList, error) {
	if c.rebuilt == nil || !IsDamage(damage) {
		return archive.ChunkList{}, damage
	}
	r := listRebuilder{a: c.a, id: c.id, failing: new(atomic.Pointer[objects.Error]),
		lost: archive.LostList{From: max(e.From, c.part.From), To: e.To, Version: e.Version(), Break: c.part.Break, Kept: c.part.Kept}}
	if e.Object == c.part.Manifest {
		r.before = c.point
	}
	chunks, err := r.rebuild(ctx)
	if errors.Is(err, errContested) {
		return archive.ChunkList{}, fmt.Errorf("%w, and is not rebuilt, because %v", damage, err)
	}
	if err != nil {
		return archive.ChunkList{}, err
	}
	c.listDamage = damage
	if failing := r.failing.Load(); failing != nil { // The holes get this cause, because their records may be intact.
		c.listDamage = fmt.Errorf("%w, and %w", failing, damage)
	}
	c.rebuilt(damage)
	return archive.ChunkList{Start: r.lost.From, Chunks: chunks}, nil
}

// holeError is the error for offsets that a rebuilt list has no chunk for.
func (c *Cursor) holeError(hole archive.Entry) error {
	return fmt.Errorf("%w, and no intact chunk is known to have the offsets %d to %d", c.listDamage, hole.From, hole.To-1)
}

// Forget drops the cached lists, so that the next read finds a manifest or page that has been put back.
func (c *Cursor) Forget() { c.manifest, c.page = nil, archive.ChunkList{} }

// Unreadable reads the block at the offset `from` again. If damage keeps that block from being read, Unreadable returns
// the damage, and the first later offset that it does not affect. Otherwise it returns `from`, with the error of a
// failing store or nil.
func (c *Cursor) Unreadable(ctx context.Context, from kafka.Offset) (to kafka.Offset, _ error) {
	e, err := c.find(ctx, from)
	if to = e.To; err == nil {
		if _, err = c.readChunk(ctx, e, from, 0); c.chunk == e {
			if next := c.blockWith(from) + 1; next < len(c.blocks) && objects.CauseOf(err) != objects.Missing {
				to = c.blocks[next].From
			}
		}
		err = withEntry(e, err)
	} else if to == 0 {
		to = c.endOfPage(from)
	}
	if !IsDamage(err) {
		return from, err
	}
	return to, err
}
