package mirrorsvc

import (
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/platform/plant"
)

// Faults selects bugs that are injected on purpose, to prove that the tests detect them. The zero value injects
// none.
type Faults struct {
	plant.None[bool]
	// TrustsEmptyFetch treats a source that sends no records as a source that has no more records.
	TrustsEmptyFetch bool
	// ComparesWithItself makes a comparison use the source's digests for both clusters.
	ComparesWithItself bool
	// WindowCoversAll reports the age of the last sync round as the replication lag (RPO), even if that round left
	// out topics or groups.
	WindowCoversAll bool
	// TrustsNewConnection continues copying after a reconnect without the divergence check.
	TrustsNewConnection bool
	// TrimsUnchecked follows the source's log start offset before the divergence check has passed. TrimsAhead
	// follows it before a standby's sync rounds have copied the matching committed offsets.
	TrimsUnchecked, TrimsAhead bool
	// ForgetsRanges keeps skipped and unchecked offset ranges from being stored in the metadata.
	ForgetsRanges bool
	// TrustsOldSite assumes, without comparing, that the source's records below a promotion's end offsets are still
	// the records that were copied.
	TrustsOldSite bool
}

// falsifyProgress applies the TrustsEmptyFetch fault to the progress that a leader reports for a partition.
func (f Faults) falsifyProgress(p mirrorcall.Progress) mirrorcall.Progress {
	if f.Plants(f.TrustsEmptyFetch) && p.Withheld >= mirrorcall.GracePeriod {
		p.State, p.LastFetchAge, p.Withheld = mirrorcall.Copying, 0, 0
		p.End, p.Reached = p.SourceEnd, p.SourceEnd
	}
	return p
}
