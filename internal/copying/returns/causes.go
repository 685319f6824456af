package returns

import (
	"fmt"
	"strings"

	"holdfast/internal/copying/source"
)

// These are the causes for which a failback is refused, in addition to those of package mirrorsource.
const (
	Written source.Cause = "written" // another producer has written to the source topic
	// the source lacks records that it had at the promotion, or that cannot be ruled out
	Diverged   source.Cause = "parted"
	Removed    source.Cause = "removed"     // retention, DeleteRecords or compaction has removed local records
	Expires    source.Cause = "expires"     // the source's retention would delete the records at once
	Trimmed    source.Cause = "trimmed"     // the source has deleted records that were failed back
	Unfit      source.Cause = "unfit"       // the source's configs would reject or change a record
	Unread     source.Cause = "unread"      // a group has yet to read records that only this cluster has
	Undecided  source.Cause = "undecided"   // a local transaction is open, or a write is not committed yet
	GroupUnfit source.Cause = "group-unfit" // the source cannot accept the committed offsets of a group
)

// Obstacle is a reason why a failback cannot proceed.
type Obstacle struct {
	Cause    source.Cause `json:"cause"`
	Resource string       `json:"place,omitzero"` // a topic, partition or group; empty for the whole link
	Text     string       `json:"text"`
}

// String formats the obstacle as one line.
func (o Obstacle) String() string { return strings.TrimPrefix(o.Resource+": "+o.Text, ": ") }

// Obstaclef returns an Obstacle with a formatted text.
func Obstaclef(cause source.Cause, place, format string, args ...any) Obstacle {
	return Obstacle{Cause: cause, Resource: place, Text: fmt.Sprintf(format, args...)}
}
