package archivesvc

import (
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
)

const (
	// yieldMax is the longest time for which the read-back of backups pauses for running restores. If the backup
	// interval is shorter, that interval is used.
	yieldMax = 4 * time.Minute
	// yieldToReadRatio is how many times longer the read-back pauses than it reads while a restore is running.
	yieldToReadRatio = 4
	// yieldWithin is how soon a broker cancels its read-back requests after a restore has begun.
	yieldWithin = 250 * time.Millisecond
)

// yieldsToRestores reports whether the walk pauses for running restores. With tiered topics, the read-back never does:
// eviction waits for it, and a restore may need the disk space that eviction frees.
func (w *walker) yieldsToRestores(image *meta.Image) bool {
	return w.Of == meta.Scrub || image.TierCount() == 0
}

// restoreYield pauses the read-back of backups, so that running restores get the bandwidth to the store. A restore
// may be stuck for days, so pauses alternate with short periods of reading. At most one of the two times is set.
type restoreYield struct {
	waitEnds, turnEnds time.Time
}

// mayRead is called before each round of reads, and reports whether the round may run. Reading periods and pauses
// start only in this call, so an idle checker does not use up its period, and a pause starts only after the last
// round has ended.
func (y *restoreYield) mayRead(image *meta.Image, now time.Time, interval time.Duration) bool {
	wait := min(interval, yieldMax)
	switch {
	case !slices.ContainsFunc(image.Restores(), (*meta.Restore).IsRunning):
		*y = restoreYield{}
	case now.Before(y.turnEnds):
	case y.waitEnds.IsZero():
		*y = restoreYield{waitEnds: now.Add(wait)}
	case !now.Before(y.waitEnds):
		*y = restoreYield{turnEnds: now.Add(wait / yieldToReadRatio)}
	}
	return y.waitEnds.IsZero()
}

// nextRestore returns the number that the next restore will get.
func nextRestore(image *meta.Image) int64 {
	if all := image.Restores(); len(all) > 0 {
		return all[len(all)-1].Number + 1
	}
	return 1
}
