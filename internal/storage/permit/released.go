package permit

import (
	"math"

	"holdfast/internal/protocol/kafka"
)

// Everything is an offset above all real offsets. As a limit for removal, it allows every record to be removed.
const Everything kafka.Offset = math.MaxInt64

// Released holds the lowest offset that the consumer groups in a topic's retention.groups have committed in one
// partition. If the topic lists any group, the zero Released allows no removal.
//
// The committed offsets must be fetched after the settings were confirmed, and again for each removal, because a
// cached offset would be wrong after a group seeks backwards.
type Released struct {
	Confirmed
	id        kafka.TopicIDPartition
	groups    string
	below     kafka.Offset
	overruled bool
}

// Release returns a Released that allows removal below the offset `below`, the lowest committed offset of the
// groups. The parameter `groups` is the value of retention.groups for which the offsets were fetched.
func Release(c Confirmed, id kafka.TopicIDPartition, groups string, below kafka.Offset) Released {
	if !c.valid {
		return Released{}
	}
	return Released{Confirmed: c, id: id, groups: groups, below: below}
}

// Overruled returns a Released for an operator's decision to remove records regardless of retention.groups.
func Overruled() Released { return Released{overruled: true} }

// Below returns the offset below which records of the partition may be removed, given the current value of
// retention.groups. The result is 0 if r was made for another partition or for other groups.
func (r Released) Below(id kafka.TopicIDPartition, groups string) kafka.Offset {
	switch {
	case groups == "" || r.overruled:
		return Everything
	case id != r.id || groups != r.groups:
		return 0
	}
	return r.below
}
