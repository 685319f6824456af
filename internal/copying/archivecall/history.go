package archivecall

import (
	"time"

	"holdfast/internal/protocol/kafka"
)

const (
	// PointsKept is how many retained restore points can be created at the configured interval. For comparison, a
	// year at the default interval has 35,040 points.
	PointsKept = 40_000
	// PointsSparse is how many restore points beyond PointsKept are created, at a longer interval, within one
	// history period. The controller has room for the sum of both.
	PointsSparse = 9_000
)

// PointsNeeded returns how many restore points are retained with the given backup interval and history (retention
// time).
func PointsNeeded(interval, history time.Duration) int {
	return int(history / max(interval, time.Millisecond))
}

// EffectiveInterval returns the time between two restore points while `points` points are retained. From PointsKept
// on, backups are made less often, so that no point has to expire early and the controller never has to refuse a
// new point.
func EffectiveInterval(points int, interval, history time.Duration) time.Duration {
	if points < PointsKept {
		return interval
	}
	return max(interval, history/PointsSparse)
}

// HistoryChange is a shorter retention time for restore points (archive.history.ms) that a user is about to set.
type HistoryChange struct {
	History time.Duration `json:"history_ns"`
}

// ExpiryPreview describes the restore points that would expire with a shorter archive.history.ms.
type ExpiryPreview struct {
	Points int `json:"points"`
	// Oldest is the start time of the oldest restore point that would remain.
	Oldest kafka.Timestamp `json:"oldest,omitzero"`
	// Topics lists up to ItemsMax topics that exist only in the expiring restore points. Partial is true if there
	// may be more such topics.
	Topics  []FoundTopic `json:"topics,omitzero"`
	Partial bool         `json:"unsure,omitzero"`
}
