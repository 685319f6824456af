package mirrorcall

import (
	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
)

// Position is an offset that a group of this cluster has in a topic of a link.
type Position struct {
	Group string `json:"group"`
	source.Commit
	ID       kafka.TopicID `json:"id"`
	SourceID kafka.TopicID `json:"source_id"`
	// Deleted: it lies in a mirror that was deleted, and the group has none in a later copy.
	Deleted bool `json:"deleted,omitzero"`
	// Doubted: the copy has unchecked records below the offset, or has diverged before it reached the offsets that it had
	// inherited. So no comparison of its end proves the offset.
	Doubted bool `json:"doubted,omitzero"`
}
