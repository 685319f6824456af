package archivecall

import (
	"time"

	"holdfast/internal/protocol/kafka"
)

const (
	// PointsKept is how many points are made at their interval within one history. A year at the default interval has 35,040.
	PointsKept = 40_000
	// PointsSparse is how many more are made within one history. The controller has room for both.
	PointsSparse = 9_000
)

// PointsNeeded is how many points some settings keep.
func PointsNeeded(interval, history time.Duration) int {
	return int(history / max(interval, time.Millisecond))
}

// Pace is the time between two points while so many are kept. With too many, backups go on less often: no point expires before
// its history has passed, and the controller never has to refuse one.
func Pace(points int, interval, history time.Duration) time.Duration {
	if points < PointsKept {
		return interval
	}
	return max(interval, history/PointsSparse)
}

// Shorter is a history that somebody is about to set.
type Shorter struct {
	History time.Duration `json:"history_ns"`
}

// Expiring is the points whose time would be over with it.
type Expiring struct {
	Points int `json:"points"`
	// Oldest is when the oldest point began that would be left.
	Oldest kafka.Timestamp `json:"oldest,omitzero"`
	// Topics are the first that only those points have. Unsure: there may be others.
	Topics []Sighting `json:"topics,omitzero"`
	Unsure bool       `json:"unsure,omitzero"`
}
