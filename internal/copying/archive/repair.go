package archive

import (
	"math"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// Records that were damaged in the store more than immediateRepairs times are uploaded again only after a backoff.
// The backoff starts at repairBackoffMin and quadruples each time, up to repairBackoffMax (both in milliseconds).
// Otherwise a store that loses everything would receive a full copy with every restore point.
const (
	immediateRepairs = 2
	repairBackoffMin = 15_000
	repairBackoffMax = 24 * 3600 * 1000
)

// Repair says from which offset, and when, the damaged chunks and pages of a manifest are uploaded again.
type Repair struct {
	From  kafka.Offset // From is the lowest offset in any damaged object.
	DueAt kafka.Timestamp
}

// RepairOf plans the repair of the manifest `m`, given all damage records of its partition. It also returns the
// names of the damaged chunks and pages that the manifest may list.
func RepairOf(m *meta.Manifest, damaged []*meta.DamagedObject) (r Repair, names []string) {
	r.From = math.MaxInt64
	for _, f := range damaged {
		if made, _ := VersionOf(f.Name); f.Version != m.Version || made < m.Whole || f.To <= m.Start {
			continue
		}
		r.From, r.DueAt, names = min(r.From, f.From), max(r.DueAt, repairDueAt(f, damaged)), append(names, f.Name)
	}
	return r, names
}

// RepairOfTiered is RepairOf for a partition whose leader has evicted the records below `localStart`. Such a manifest
// outlasts new uploads, and may list any of the damaged objects.
func RepairOfTiered(m *meta.Manifest, damaged []*meta.DamagedObject, localStart kafka.Offset) (r Repair, names []string) {
	// Only uploads need a backoff. A loss must be reported at once.
	if r, _ = RepairOf(m, damaged); r.From < localStart {
		r.DueAt = 0
	}
	for _, f := range damaged {
		if f.To > m.Start {
			r.From, names = min(r.From, f.From), append(names, f.Name)
		}
	}
	return r, names
}

// KeepsEvicted reports whether the task's manifest may have the only copy of some records.
func (t Task) KeepsEvicted() bool { return t.Log.mayHaveEvicted() }

func repairDueAt(f *meta.DamagedObject, all []*meta.DamagedObject) kafka.Timestamp {
	times := 0
	for _, other := range all {
		if other.From <= f.To-1 && f.To-1 < other.To {
			times++
		}
	}
	if times <= immediateRepairs {
		return 0
	}
	return f.Found + min(kafka.Timestamp(repairBackoffMin)<<(2*min(times-immediateRepairs-1, 10)), repairBackoffMax)
}

// waits reports whether the repair is not due yet. A due time further away than the maximum backoff comes from a
// wrong clock, and is ignored.
func (r Repair) waits(now kafka.Timestamp) bool {
	return now < r.DueAt && r.DueAt-now <= repairBackoffMax
}
