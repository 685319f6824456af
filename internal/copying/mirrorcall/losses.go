package mirrorcall

import (
	"math"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
)

// LossCause is the word for a meta.RangeCause.
type LossCause string

// The causes.
const (
	Skipped    LossCause = "skipped"
	Unchecked  LossCause = "unchecked"
	Tombstones LossCause = "tombstones"
	Uncopied   LossCause = "uncopied"
	LateWrites LossCause = "late"
	Recreated  LossCause = "recreated"
	Deleted    LossCause = "deleted"
	Uncertain  LossCause = "uncertain"
)

// IsAtSource reports whether the source has taken the records after the promotion, so that they can be saved.
func (c LossCause) IsAtSource() bool { return c == LateWrites || c == Recreated }

// LossState is the word for a meta.RangeState.
type LossState string

// Loss is a stored range: the source's offsets [From, To) of a partition.
type Loss struct {
	Topic     string               `json:"topic"`
	ID        kafka.TopicID        `json:"id"`
	Partition kafka.PartitionIndex `json:"partition"`
	Cause     LossCause            `json:"cause"`
	State     LossState            `json:"state"`
	From      kafka.Offset         `json:"from"`
	To        kafka.Offset         `json:"to"`
	// Offsets is how many it is about: fewer than all where ranges were joined.
	Offsets int64           `json:"offsets"`
	At      kafka.Timestamp `json:"at"`
}

// IsOpen reports whether it waits for an operator.
func (x Loss) IsOpen() bool { return x.State == "open" }

// TombstonesKept is the delete.retention.ms in the settings of a mirror, and whether it is compacted. An unknown value
// counts as 0: the source may remove a tombstone at once. The highest value is unknown, too, because a mirror also has that one if
// its source states none.
func TombstonesKept(settings map[string]string) (millis int64, compacts bool) {
	millis, err := strconv.ParseInt(settings["delete.retention.ms"], 10, 64)
	if err != nil || millis == math.MaxInt64 {
		millis = 0
	}
	return millis, strings.Contains(settings["cleanup.policy"], "compact")
}

// OutlastsTombstones reports whether a source with that delete.retention.ms may have removed one while a copy was so long behind.
func OutlastsTombstones(behind time.Duration, keptMillis int64) bool {
	return behind >= Patience && behind.Milliseconds() > keptMillis
}

// UncheckedRecords is the cause of what waits until an operator accepts an unchecked range.
const UncheckedRecords source.Cause = "unchecked-records"

// KeysUnknown is why late records of a compacted topic are not saved: nothing tells which keys were written here.
const KeysUnknown source.Cause = "keys-unknown"

// Saving is one step in saving a range.
type Saving struct {
	// Next is the offset at the source up to which the step has come.
	Next kafka.Offset `json:"next"`
	// Gone: the source no longer has these offsets.
	Gone bool `json:"gone,omitzero"`
	// Uncertain: they may have been saved before, and are left to an operator.
	Uncertain bool `json:"uncertain,omitzero"`
	Saved     int  `json:"saved,omitzero"`
	Present   int  `json:"present,omitzero"` // were here already
	// Superseded are the offsets of records whose keys have a newer state here.
	Superseded []kafka.Offset `json:"superseded,omitzero"`
	// WaitsFor says why it has not come further. While IsReading, Seen is how far the records here are read.
	IsReading bool         `json:"reading,omitzero"`
	WaitsFor  string       `json:"waits_for,omitzero"`
	Seen      kafka.Offset `json:"seen,omitzero"`
}

// SetLate sets Late and its sum.
func (w *Watch) SetLate(late []Late) {
	w.Late, w.LateOffsets = late, 0
	for _, x := range late {
		w.LateOffsets += int64(x.To - x.From)
	}
}
