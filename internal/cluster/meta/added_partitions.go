package meta

import (
	"fmt"
	"math"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// AddedPartitions says that the partitions of a topic from the index First on were added to the existing topic. The
// controller writes the record once per topic, when the topic first grows at LevelGuards or above. Group
// coordinators use the index to let consumer groups begin at the log start of those partitions.
type AddedPartitions struct {
	ID    kafka.TopicID
	First kafka.PartitionIndex
}

// Kind implements Record.
func (*AddedPartitions) Kind() Kind { return KindAddedPartitions }

func (*AddedPartitions) version() uint8 { return 1 }

func (r *AddedPartitions) body(dst []byte) []byte {
	return bin.AppendUvarint(bin.AppendUUID(dst, r.ID), uint32(r.First))
}

func decodeAddedPartitions(_ uint8, r *bin.Reader) *AddedPartitions {
	return &AddedPartitions{ID: kafka.TopicID(r.UUID()), First: kafka.PartitionIndex(bounded(r, math.MaxInt32))}
}

func (a *applier) applyAddedPartitions(r *AddedPartitions) error {
	t := a.edit(r.ID)
	switch {
	case t == nil:
		return fmt.Errorf("topic %s: %w", r.ID, errUnknown)
	case t.FirstAdded > 0:
		return fmt.Errorf("added partitions of %s: %w", t.Name, errDuplicate)
	case r.First < 1:
		return fmt.Errorf("partitions of %s added from index %d: %w", t.Name, r.First, errValue)
	}
	t.FirstAdded = r.First
	return nil
}

// addedText describes the topic's added partitions for Image.String, or returns "" if there are none.
func (t *Topic) addedText() string {
	if t.FirstAdded == 0 {
		return ""
	}
	return fmt.Sprintf(" added partitions from %d", t.FirstAdded)
}
