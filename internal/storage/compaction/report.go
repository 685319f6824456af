package compaction

import "holdfast/internal/protocol/kafka"

// Report describes how far a replica is compacted and what compaction is waiting for. Brokers send it as JSON.
type Report struct {
	// Cleaned is the offset below which no two records have the same key.
	Cleaned kafka.Offset `json:"cleaned_to"`
	// CleanBytes are already compacted, DirtyBytes will be compacted by the next round, and HeldBytes may not be
	// compacted yet.
	CleanBytes int64 `json:"clean_bytes"`
	DirtyBytes int64 `json:"dirty_bytes"`
	HeldBytes  int64 `json:"held_bytes"`
	// LastRound is the time at which the last round ended, or 0 if no round has run. The next four fields hold that
	// round's duration and record counts.
	LastRound  kafka.Timestamp `json:"last_round_ms"`
	Took       int64           `json:"last_round_took_ms"`
	Keys       int64           `json:"live_keys"`
	Tombstones int64           `json:"tombstones"`
	Removed    int64           `json:"last_round_removed"`
	// Busy is true if a round is running or due. Stuck is true if no round can run or the last round failed.
	Busy  bool `json:"busy"`
	Stuck bool `json:"stuck"`
	// State is a text for users that says what the replica's compaction is doing or waiting for.
	State string `json:"state"`
	// Pause is set while the topic's compaction is paused. It tells users why, until when, and what the pause's end deletes.
	Pause string `json:"pause,omitempty"`
	// Estimate is set instead of the other fields if the request asked for an estimate.
	Estimate *Estimate `json:"estimate,omitempty"`
}
