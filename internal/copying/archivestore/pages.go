package archivestore

import (
	"context"
	"slices"

	"holdfast/internal/copying/archive"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
)

// Pages caches the pages of one partition, so that its audit and its sweep read each page once, and several at a time.
// With a nil Pages, pages are read one by one and are not kept. It is not safe for concurrent use.
type Pages map[archive.Object]archive.ChunkList

// eachPage calls `do` for each page of the manifest `l` in order, with the page's chunks or the error of reading it. It
// stops at the first error that `do` returns.
func (a Archive) eachPage(ctx context.Context, dir string, l archive.ChunkList, cache Pages, do func([]archive.Entry, error) error) error {
	atOnce := readsAtOnce
	if cache == nil {
		atOnce = 1
	}
	for some := range slices.Chunk(l.Pages, atOnce) {
		pages, errs := make([]archive.ChunkList, len(some)), make([]error, len(some))
		parallel.Each(len(some), readsAtOnce, func(i int) {
			var isCached bool
			if pages[i], isCached = cache[some[i].Object]; !isCached {
				// Keep the whole page, because an older manifest may start earlier.
				pages[i], errs[i] = a.readPage(ctx, dir, some[i], kafka.NoOffset)
			}
		})
		for i, page := range pages {
			if cache != nil && errs[i] == nil {
				cache[some[i].Object] = page
			}
			if err := do(page.From(l.Start).Chunks, errs[i]); err != nil {
				return err
			}
		}
	}
	return nil
}
