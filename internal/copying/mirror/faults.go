package mirror

import (
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/platform/plant"
)

// Faults are planted on purpose, to prove that tests can fail. The zero value plants none.
type Faults struct {
	plant.None[bool]
	// EmptyAnswerCounts takes a source that sends nothing for one that has nothing.
	EmptyAnswerCounts bool
	// ComparesWithItself gives a comparison the source's digests for both sides.
	ComparesWithItself bool
	// WindowCoversAll states the age of the last round as the loss window, whatever it has left out.
	WindowCoversAll bool
	// TrustsNewConnection goes on copying without a check.
	TrustsNewConnection bool
	// TrimsUnchecked follows the source's start before the check has passed, and TrimsAhead before a standby's rounds have.
	TrimsUnchecked, TrimsAhead bool
	// ForgetsRanges stores neither skipped nor unchecked offsets.
	ForgetsRanges bool
	// TrustsOldSite takes the source's records below the ends of a promotion for those that were copied.
	TrustsOldSite bool
}

// bend edits what a leader tells of a partition.
func (f Faults) bend(p mirrorcall.Progress) mirrorcall.Progress {
	if f.Plants(f.EmptyAnswerCounts) && p.Withheld >= mirrorcall.Patience {
		p.State, p.Heard, p.Withheld = mirrorcall.Copying, 0, 0
		p.End, p.Reached = p.SourceEnd, p.SourceEnd
	}
	return p
}
