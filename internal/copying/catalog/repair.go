package catalog

import (
	"math"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// Records that were damaged in the store more often than repairsAtOnce wait before they are uploaded again: at first for repairPause,
// and then four times as long each time. A store that loses all that it takes would otherwise get a whole copy with each point.
const (
	repairsAtOnce   = 2
	repairPause     = 15_000
	repairPauseLast = 24 * 3600 * 1000
)

// Repair is what a manifest in the state meta.Flawed needs.
type Repair struct {
	From  kafka.Offset // the lowest of the damaged objects
	DueAt kafka.Timestamp
}

// RepairOf takes all flaws of the partition, and also returns the names of those chunks and pages that the manifest may list.
func RepairOf(m *meta.Manifest, flaws []*meta.Flaw) (r Repair, names []string) {
	r.From = math.MaxInt64
	for _, f := range flaws {
		if made, _ := VersionOf(f.Name); f.Version != m.Version || made < m.Whole || f.To <= m.Start {
			continue
		}
		r.From, r.DueAt, names = min(r.From, f.From), max(r.DueAt, repairDueAt(f, flaws)), append(names, f.Name)
	}
	return r, names
}

func repairDueAt(f *meta.Flaw, all []*meta.Flaw) kafka.Timestamp {
	times := 0
	for _, other := range all {
		if other.From <= f.To-1 && f.To-1 < other.To {
			times++
		}
	}
	if times <= repairsAtOnce {
		return 0
	}
	return f.Found + min(kafka.Timestamp(repairPause)<<(2*min(times-repairsAtOnce-1, 10)), repairPauseLast)
}

// waits reports whether a repair is not due yet. One that is further away than any pause was found by a wrong clock.
func (r Repair) waits(now kafka.Timestamp) bool {
	return now < r.DueAt && r.DueAt-now <= repairPauseLast
}
