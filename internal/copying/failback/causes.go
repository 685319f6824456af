package failback

import (
	"fmt"
	"strings"

	"holdfast/internal/copying/mirrorsource"
)

// These are the causes for which a failback is refused, in addition to those of package mirrorsource.
const (
	Written mirrorsource.Cause = "written" // another producer has written to the source topic
	// Diverged means that the source has lost, or may have lost, records that it had at the promotion.
	Diverged mirrorsource.Cause = "parted"
	Removed  mirrorsource.Cause = "removed" // retention, DeleteRecords or compaction has removed local records
	// Recompacted means that the local log was compacted differently when an earlier run wrote a part of it to the
	// source.
	Recompacted mirrorsource.Cause = "recompacted"
	Expires     mirrorsource.Cause = "expires"     // the source's retention would delete the records at once
	Trimmed     mirrorsource.Cause = "trimmed"     // the source has deleted records that were failed back
	Unfit       mirrorsource.Cause = "unfit"       // the source's configs would reject or change a record
	Unread      mirrorsource.Cause = "unread"      // a group has yet to read records that only this cluster has
	Undecided   mirrorsource.Cause = "undecided"   // a local transaction is open, or a write is not committed yet
	GroupUnfit  mirrorsource.Cause = "group-unfit" // the source cannot accept the committed offsets of a group
)

// Obstacle is a reason why a failback cannot proceed.
type Obstacle struct {
	Cause    mirrorsource.Cause `json:"cause"`
	Resource string             `json:"place,omitzero"` // a topic, partition or group; empty for the whole link
	Text     string             `json:"text"`
}

// String formats the obstacle as one line.
func (o Obstacle) String() string { return strings.TrimPrefix(o.Resource+": "+o.Text, ": ") }

// Obstaclef returns an Obstacle with a formatted text.
func Obstaclef(cause mirrorsource.Cause, resource, format string, args ...any) Obstacle {
	return Obstacle{Cause: cause, Resource: resource, Text: fmt.Sprintf(format, args...)}
}
