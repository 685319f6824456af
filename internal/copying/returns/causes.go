package returns

import (
	"fmt"
	"strings"

	"holdfast/internal/copying/source"
)

// The causes of obstacles, besides those of package source.
const (
	Written    source.Cause = "written"     // somebody else has written at the source
	Parted     source.Cause = "parted"      // the source lacks what it had at the promotion, or that is not known
	Removed    source.Cause = "removed"     // retention, a trim or compaction has removed records here
	Expires    source.Cause = "expires"     // the source would delete the records at once
	Trimmed    source.Cause = "trimmed"     // the source has deleted records that were returned
	Unfit      source.Cause = "unfit"       // the source's settings refuse or change a record
	Unread     source.Cause = "unread"      // a group has yet to read records that only this cluster has
	Undecided  source.Cause = "undecided"   // a transaction here is open, or a write waits for its commit
	GroupUnfit source.Cause = "group-unfit" // the source cannot take the offsets of a group
)

// Obstacle stands in the way of a way back.
type Obstacle struct {
	Cause source.Cause `json:"cause"`
	Place string       `json:"place,omitzero"` // a topic, a partition or a group; empty: the link
	Text  string       `json:"text"`
}

// String is one line.
func (o Obstacle) String() string { return strings.TrimPrefix(o.Place+": "+o.Text, ": ") }

// Obstaclef makes one.
func Obstaclef(cause source.Cause, place, format string, args ...any) Obstacle {
	return Obstacle{Cause: cause, Place: place, Text: fmt.Sprintf(format, args...)}
}
