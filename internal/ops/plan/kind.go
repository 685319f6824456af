package plan

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
)

// LossType is one way in which an administrative change can lose data.
type LossType uint8

// The loss types. Each comment says what Kind.Of holds for that type.
const (
	Basis          LossType = iota // Basis is not a loss. Of identifies the object that the plan applies to, such as a topic id.
	UnsafeSetting                  // UnsafeSetting means that a setting allows acknowledged records to be lost. Of is its key.
	TooFewReplicas                 // TooFewReplicas means that the replication factor is too low. Of is the replication factor.
	LowerLimit                     // LowerLimit means that a setting makes records be deleted sooner. Of is its key.
	Compacted                      // Compacted means that compaction will remove the older values of each key.
	// ExistingRecords means that existing records are deleted. Of is the cleanup policy or setting that deletes them, if any.
	ExistingRecords
	UnreadRecords   // UnreadRecords means that a group has not read some of the deleted records. Of is the group.
	GroupOffsets    // GroupOffsets means that committed offsets are deleted. Of is their topic.
	SkippedRecords  // SkippedRecords means that a group will never read some records. Of is their topic.
	RepeatedRecords // RepeatedRecords means that a group will read some records again. Of is their topic.
	// PartialTransaction means that a group will miss the first records of an open transaction. Of is the topic.
	PartialTransaction
	NoUndelete // NoUndelete means that a deleted topic is not, or may not be, kept for undeletion.
	// OffsetMetadata means that the metadata of committed offsets is erased. Of is their topic.
	OffsetMetadata
	StoppedStreams // StoppedStreams means that a streams group cannot run any more. Of is the group.
)

// Kind describes a loss without its record count. While producers write, the counts of a plan grow but its kinds
// stay the same, so two plans can be compared by their kinds.
type Kind struct {
	What LossType
	Of   string
}

// Token returns a short hash that represents the kind in an HTML form. Names are not used directly, because they
// can be long and browsers alter line breaks in them.
func (k Kind) Token() string {
	const length = 8
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %s", k.What, k.Of))
	return hex.EncodeToString(sum[:length])
}

// NewKinds returns the kinds of loss whose tokens are not in `shown`, that is, which the user has not yet seen in a
// plan.
func NewKinds(kinds []Kind, shown []string) []Kind {
	seen := make(map[string]bool, len(shown))
	for _, token := range shown {
		seen[token] = true
	}
	return slices.DeleteFunc(slices.Clone(kinds), func(k Kind) bool { return seen[k.Token()] })
}
