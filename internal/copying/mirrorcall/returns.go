package mirrorcall

import (
	"slices"

	"holdfast/internal/protocol/kafka"
)

// ReturnPhase says how far a promoted topic has come on its way back to the source. It is empty before the first try.
type ReturnPhase string

// The phases are the words of meta.ReturnPhase.
const (
	Returning ReturnPhase = "returning"
	Returned  ReturnPhase = "returned"
	Reopened  ReturnPhase = "reopened"
)

// Back is what a way back has to know of a promoted topic. The first three fields are those of meta.Return.
type Back struct {
	Phase    ReturnPhase      `json:"phase,omitzero"`
	Attempt  int64            `json:"attempt,omitzero"`
	Producer kafka.ProducerID `json:"producer,omitzero"`
	// Skip offsets lie unused behind each end of the promotion.
	Skip int64 `json:"skip,omitzero"`
	// Diverged: the source had lost records that the topic has.
	Diverged bool `json:"diverged,omitzero"`
	// Epochs are the leader epochs of all its partitions. A leader in one of these, or in a later one, knows the phase.
	Epochs []kafka.LeaderEpoch `json:"epochs"`
	// Ends are those of meta.Return, and Even is that of meta.Mirror.
	Ends []ReturnedEnd `json:"ends,omitzero"`
	Even []uint64      `json:"even,omitzero"`
}

// ReturnedEnd is meta.ReturnedEnd.
type ReturnedEnd struct {
	There  kafka.Offset `json:"there"`
	Here   kafka.Offset `json:"here"`
	Last   kafka.Offset `json:"last"`
	Sum    uint64       `json:"sum"`
	IsLost bool         `json:"lost,omitzero"`
}

// EvenMax is meta.EvenMax.
const EvenMax = 256

// HasLoss reports whether the source was found to have lost records that it had after a way back.
func (b Back) HasLoss() bool {
	return slices.ContainsFunc(b.Ends, func(e ReturnedEnd) bool { return e.IsLost })
}

// IsClosed reports whether the topic takes no writes.
func (b Back) IsClosed() bool { return b.Phase == Returning || b.Phase == Returned }

// ReturnStep is controller.ReturnTopics.
type ReturnStep struct {
	To       ReturnPhase      `json:"to"`
	Topics   []ReturnedTopic  `json:"topics"`
	Producer kafka.ProducerID `json:"producer,omitzero"`
	Force    bool             `json:"force,omitzero"`
	Staying  []StayingTopic   `json:"staying,omitzero"`
}

// StayingTopic is controller.StayingTopic.
type StayingTopic struct {
	ID   kafka.TopicID `json:"id"`
	Even []uint64      `json:"even"`
}

// ReturnedTopic is controller.ReturnedTopic.
type ReturnedTopic struct {
	ID        kafka.TopicID `json:"id"`
	Attempt   int64         `json:"attempt,omitzero"`
	Ends      []ReturnedEnd `json:"ends,omitzero"`
	IsLost    bool          `json:"lost,omitzero"`
	IsAllLost bool          `json:"all_lost,omitzero"`
}
