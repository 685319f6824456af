package mirrorcall

import (
	"slices"

	"holdfast/internal/protocol/kafka"
)

// FailbackPhase says how far the failback of a promoted topic to its source has come. It is empty before the first
// attempt.
type FailbackPhase string

// These are the values of FailbackPhase. They equal the string forms of the phases in package meta.
const (
	FailingBack FailbackPhase = "returning"
	FailedBack  FailbackPhase = "returned"
	Reopened    FailbackPhase = "reopened"
)

// FailbackState is what a failback needs to know about a promoted topic. Phase, Attempt and Producer come from the
// failback state in the metadata.
type FailbackState struct {
	Phase    FailbackPhase    `json:"phase,omitzero"`
	Attempt  int64            `json:"attempt,omitzero"`
	Producer kafka.ProducerID `json:"producer,omitzero"`
	// Skip is the number of offsets that the promotion left unused after the end of each partition.
	Skip int64 `json:"skip,omitzero"`
	// Diverged is true if the source had lost records that the topic has.
	Diverged bool `json:"diverged,omitzero"`
	// Epochs holds the leader epoch of each partition. A leader in that epoch or a later one knows the failback
	// phase.
	Epochs []kafka.LeaderEpoch `json:"epochs"`
	// Ends says where the failed-back records end in each partition. GroupDigests holds offset digests of the
	// groups that were not ahead at the source when other topics were failed back (see meta.Mirror).
	Ends         []FailbackEnd `json:"ends,omitzero"`
	GroupDigests []uint64      `json:"even,omitzero"`
}

// FailbackEnd says where the failed-back records of a partition end, at the source (There) and locally (Here). Its
// fields must match those of the corresponding type in package meta.
type FailbackEnd struct {
	There  kafka.Offset `json:"there"`
	Here   kafka.Offset `json:"here"`
	Last   kafka.Offset `json:"last"`
	Sum    uint64       `json:"sum"`
	IsLost bool         `json:"lost,omitzero"`
}

// GroupDigestsMax is the maximum length of FailbackState.GroupDigests. It equals the limit in package meta.
const GroupDigestsMax = 256

// HasLoss reports whether the source was found to have lost records that it had after a failback.
func (b FailbackState) HasLoss() bool {
	return slices.ContainsFunc(b.Ends, func(e FailbackEnd) bool { return e.IsLost })
}

// IsClosed reports whether a running or finished failback has closed the topic for writes.
func (b FailbackState) IsClosed() bool { return b.Phase == FailingBack || b.Phase == FailedBack }

// FailbackStep takes promoted topics to the failback phase To. It is the JSON form of the controller's failback
// command.
type FailbackStep struct {
	To       FailbackPhase    `json:"to"`
	Topics   []FailbackTopic  `json:"topics"`
	Producer kafka.ProducerID `json:"producer,omitzero"`
	Force    bool             `json:"force,omitzero"`
	Staying  []StayingTopic   `json:"staying,omitzero"`
}

// StayingTopic carries new group offset digests for a promoted topic that is not being failed back. It is the JSON
// form of controller.StayingTopic.
type StayingTopic struct {
	ID         kafka.TopicID `json:"id"`
	GroupMarks []uint64      `json:"even"`
}

// FailbackTopic is one topic of a FailbackStep, with the failback attempt that the sender has seen.
type FailbackTopic struct {
	ID        kafka.TopicID `json:"id"`
	Attempt   int64         `json:"attempt,omitzero"`
	Ends      []FailbackEnd `json:"ends,omitzero"`
	IsLost    bool          `json:"lost,omitzero"`
	IsAllLost bool          `json:"all_lost,omitzero"`
}
