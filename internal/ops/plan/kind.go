package plan

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
)

// What is one way in which a change loses something.
type What uint8

// The ways to lose something, and what Kind.Of is for each.
const (
	Basis           What = iota // no loss: what the plan is about, such as the id of a topic
	UnsafeSetting               // the key of a setting that lets acknowledged records be lost
	TooFewCopies                // the number of copies
	LowerLimit                  // the key of a setting by which records go sooner
	Compacted                   // older values of keys go
	ExistingRecords             // records that exist now go; the cleanup policy that takes them, if one does
	UnreadRecords               // a group that has not read some of them
	GroupOffsets                // a topic whose committed offsets go
	SkippedRecords              // a topic of which a group never reads some records
	RepeatedRecords             // a topic of which it reads some again
	CutTransaction              // a topic in which it misses the first records of an open transaction
	NoUndelete                  // a deleted topic is not kept, or may not be
)

// Kind is a loss without its number. While producers write, the numbers of a plan grow, and its kinds stay.
type Kind struct {
	What What
	Of   string
}

// Token stands for the kind in a form: names are long, and browsers change line breaks in them.
func (k Kind) Token() string {
	const length = 8
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %s", k.What, k.Of))
	return hex.EncodeToString(sum[:length])
}

// Grown lists the kinds of a plan that are not among the tokens of the plan that was shown.
func Grown(kinds []Kind, shown []string) []Kind {
	seen := make(map[string]bool, len(shown))
	for _, token := range shown {
		seen[token] = true
	}
	return slices.DeleteFunc(slices.Clone(kinds), func(k Kind) bool { return seen[k.Token()] })
}
