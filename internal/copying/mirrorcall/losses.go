package mirrorcall

import (
	"math"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

// LossCause says why a range of a mirror's offsets is or may be lost. It is the string form of meta.RangeCause.
type LossCause string

// These are the values of LossCause. meta.RangeCause explains each of them.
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

// IsAtSource reports whether the records were written to the source after the promotion, so that they can still be
// saved from there.
func (c LossCause) IsAtSource() bool { return c == LateWrites || c == Recreated }

// LossState says what an operator has done about a loss range. It is the string form of meta.RangeState.
type LossState string

// Loss is a range [From, To) of a source partition's offsets that the metadata records as lost or possibly lost.
type Loss struct {
	Topic     string               `json:"topic"`
	ID        kafka.TopicID        `json:"id"`
	Partition kafka.PartitionIndex `json:"partition"`
	Cause     LossCause            `json:"cause"`
	State     LossState            `json:"state"`
	From      kafka.Offset         `json:"from"`
	To        kafka.Offset         `json:"to"`
	// Offsets is the number of affected offsets. It is less than To-From if separate ranges were merged.
	Offsets int64           `json:"offsets"`
	At      kafka.Timestamp `json:"at"`
}

// IsOpen reports whether the range still waits for an operator to save or accept it.
func (x Loss) IsOpen() bool { return x.State == "open" }

// TombstonesKept returns the delete.retention.ms in a mirror's settings, and whether the mirror is compacted. An
// unknown value counts as 0, meaning that the source may remove a tombstone at once. math.MaxInt64 also counts as
// unknown, because a mirror gets that value if its source reports none.
func TombstonesKept(settings map[string]string) (millis int64, compacts bool) {
	millis, err := strconv.ParseInt(settings["delete.retention.ms"], 10, 64)
	if err != nil || millis == math.MaxInt64 {
		millis = 0
	}
	return millis, strings.Contains(settings["cleanup.policy"], "compact")
}

// OutlastsTombstones reports whether a source whose delete.retention.ms is keptMillis may have removed a tombstone
// while the mirror lagged by `behind`. A lag below GracePeriod never counts.
func OutlastsTombstones(behind time.Duration, keptMillis int64) bool {
	return behind >= GracePeriod && behind.Milliseconds() > keptMillis
}

// UncheckedRecords is the cause given for anything that is blocked until an operator accepts a range of records
// that could not be compared with the source.
const UncheckedRecords mirrorsource.Cause = "unchecked-records"

// KeysUnknown is the cause for refusing to save late records of a compacted topic: the local log no longer shows
// which keys were written after the promotion.
const KeysUnknown mirrorsource.Cause = "keys-unknown"

// SaveProgress is the result of one Save call, which appends part of a range of late records to the promoted topic.
type SaveProgress struct {
	// Next is the source offset up to which the range has been handled.
	Next kafka.Offset `json:"next"`
	// Gone is true if the source no longer has the offsets of this step.
	Gone bool `json:"gone,omitzero"`
	// Uncertain is true if the records of this step may have been saved before, and are left for an operator to
	// resolve.
	Uncertain bool `json:"uncertain,omitzero"`
	Saved     int  `json:"saved,omitzero"`
	Present   int  `json:"present,omitzero"` // number of records that already existed locally
	// Superseded holds the source offsets of records that were not saved because their keys have a newer value or
	// tombstone locally.
	Superseded []kafka.Offset `json:"superseded,omitzero"`
	// IsReading is true while the leader scans the local log, and Seen is then the offset that the scan has
	// reached. WaitsFor says why the step got no further.
	IsReading bool         `json:"reading,omitzero"`
	WaitsFor  string       `json:"waits_for,omitzero"`
	Seen      kafka.Offset `json:"seen,omitzero"`
}

// SetLate sets the ranges of late records, and LateOffsets to their total number of offsets.
func (w *ControllerStatus) SetLate(late []LateRange) {
	w.Late, w.LateOffsets = late, 0
	for _, x := range late {
		w.LateOffsets += int64(x.To - x.From)
	}
}
