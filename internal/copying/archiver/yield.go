package archiver

import (
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
)

const (
	// yieldMax is the longest time for which a checker waits for restores. A shorter interval takes its place.
	yieldMax = 4 * time.Minute
	// turnShare says how much shorter than its wait the turn of a checker is.
	turnShare = 4
	// yieldWithin is how soon a broker ends its reads after a restore has begun.
	yieldWithin = 250 * time.Millisecond
)

// yielding leaves the link to the store to restores. A restore may be stuck for days, so the checker takes turns with it.
// At most one of the times is set.
type yielding struct {
	waitEnds, turnEnds time.Time
}

// mayRead is asked before each round. A turn begins only when it is taken, and a wait only after the last round has ended.
func (y *yielding) mayRead(image *meta.Image, now time.Time, interval time.Duration) bool {
	wait := min(interval, yieldMax)
	switch {
	case !slices.ContainsFunc(image.Restores(), (*meta.Restore).IsRunning):
		*y = yielding{}
	case now.Before(y.turnEnds):
	case y.waitEnds.IsZero():
		*y = yielding{waitEnds: now.Add(wait)}
	case !now.Before(y.waitEnds):
		*y = yielding{turnEnds: now.Add(wait / turnShare)}
	}
	return y.waitEnds.IsZero()
}

// nextRestore is the number that the next one gets.
func nextRestore(image *meta.Image) int64 {
	if all := image.Restores(); len(all) > 0 {
		return all[len(all)-1].Number + 1
	}
	return 1
}
