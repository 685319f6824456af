package mirrorcall

import (
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

// GroupOffset is a committed offset that a group of this cluster has in one of a link's topics.
type GroupOffset struct {
	Group string `json:"group"`
	mirrorsource.Commit
	ID       kafka.TopicID `json:"id"`
	SourceID kafka.TopicID `json:"source_id"`
	// Deleted is true if the offset is in a deleted mirror, and the group has no offset in a later mirror of the
	// same partition.
	Deleted bool `json:"deleted,omitzero"`
	// Unverified is true if the mirror has unchecked records below the offset, or diverged before it reached the
	// offsets inherited from a deleted mirror. Comparing the mirror's end with the source then does not prove that
	// the offset is valid there.
	Unverified bool `json:"doubted,omitzero"`
}
