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
	// Doubted: the source may have other records than the copy below the offset. Nobody knows from where on.
	Doubted bool `json:"doubted,omitzero"`
}
