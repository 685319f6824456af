package healthcheck

import (
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// HasResumed reports whether a group's gaps in one topic, oldest first, show that the group went on reading after it
// had missed records. The newest gap of a partition stays open until the group commits. A gap of lost records is
// closed from the start, so it always counts.
func HasResumed(gaps []wire.DescribeGroupsResponseGroupMissedGap) bool {
	for i, x := range gaps {
		hasNewer := slices.ContainsFunc(gaps[i+1:],
			func(y wire.DescribeGroupsResponseGroupMissedGap) bool { return y.Partition == x.Partition })
		if x.SkippedTo > x.SkippedFrom || !hasNewer && x.SkippedTo != int64(kafka.NoOffset) {
			return true
		}
	}
	return false
}

// GroupUse says how a group uses a topic in which it has missed records.
type GroupUse struct {
	IsAwaited  bool // the topic lists the group in retention.groups
	HasMembers bool // members of the group read the topic
	HasResumed bool // see the function HasResumed
}

// Warns reports whether the missed records call for a warning in health, the doctor and the alert. Otherwise the group
// may be abandoned, like that of a console consumer which has read once.
func (u GroupUse) Warns() bool { return u.IsAwaited || u.HasMembers || u.HasResumed }
