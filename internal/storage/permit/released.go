package permit

import (
	"math"

	"holdfast/internal/protocol/kafka"
)

// Everything lies above every offset.
const Everything kafka.Offset = math.MaxInt64

// Released is how far the groups that a topic names in retention.groups have committed, in one partition. The zero Released allows
// nothing where groups are named.
//
// The groups have to be asked after the settings were confirmed, and again for each removal: a remembered offset outlives a seek back.
type Released struct {
	Confirmed
	id        kafka.TopicIDPartition
	groups    string
	below     kafka.Offset
	overruled bool
}

// Release takes the least offset of the groups, which are the setting's value as they were asked.
func Release(c Confirmed, id kafka.TopicIDPartition, groups string, below kafka.Offset) Released {
	if !c.valid {
		return Released{}
	}
	return Released{Confirmed: c, id: id, groups: groups, below: below}
}

// Overruled is an operator's decision that no group counts.
func Overruled() Released { return Released{overruled: true} }

// Below is the end of what may go from a partition that names these groups now.
func (r Released) Below(id kafka.TopicIDPartition, groups string) kafka.Offset {
	switch {
	case groups == "" || r.overruled:
		return Everything
	case id != r.id || groups != r.groups:
		return 0
	}
	return r.below
}
