package archivestore

import (
	"context"
	"slices"

	"holdfast/internal/copying/archive"
)

// manifestLookup checks whether a manifest lists a given object, and reads the manifest and its pages only as
// needed. It is not safe for concurrent use.
type manifestLookup struct {
	a      Archive
	dir    string
	object archive.Object

	manifest *archive.ChunkList
	page     archive.ChunkList // page caches the page that was read last.
}

func (c *manifestLookup) open(ctx context.Context) error {
	if c.manifest != nil {
		return nil
	}
	l, err := c.a.readManifest(ctx, c.dir, c.object)
	if err == nil {
		c.manifest = &l
	}
	return err
}

// lists reports whether the manifest lists the chunk or page `e`. Pages named in `damaged` are not read, so their
// chunks count as not listed.
func (c *manifestLookup) lists(ctx context.Context, e archive.Entry, damaged []string) (bool, error) {
	if err := c.open(ctx); err != nil {
		return false, err
	}
	last, chunks := e.To-1, c.manifest.Chunks
	page, isPaged := entryAt(c.manifest.Pages, last)
	if e.Blocks == 0 || isPaged && slices.Contains(damaged, page.Name) {
		return page.Name == e.Name, nil
	}
	if isPaged {
		if _, has := entryAt(c.page.Chunks, last); !has {
			l, err := c.a.readPage(ctx, c.dir, page, c.manifest.Start)
			if err != nil {
				return false, err
			}
			c.page = l
		}
		chunks = c.page.Chunks
	}
	found, _ := entryAt(chunks, last)
	return found.Name == e.Name, nil
}
