package compaction

import "holdfast/internal/protocol/kafka"

// Report is how far a replica is compacted, and what holds it up. Brokers send it as JSON.
type Report struct {
	// Cleaned: below it, no two records share a key.
	Cleaned kafka.Offset `json:"cleaned_to"`
	// Bytes that are clean, that the next round reads for the first time, and that no round may touch yet.
	CleanBytes int64 `json:"clean_bytes"`
	DirtyBytes int64 `json:"dirty_bytes"`
	HeldBytes  int64 `json:"held_bytes"`
	// Of the last round: when it ended (0: there was none), how long it took, and its receipt.
	LastRound  kafka.Timestamp `json:"last_round_ms"`
	Took       int64           `json:"last_round_took_ms"`
	Keys       int64           `json:"live_keys"`
	Tombstones int64           `json:"tombstones"`
	Removed    int64           `json:"last_round_removed"`
	// Busy: a round is running or due. Stuck: none can run, or the last one has failed.
	Busy  bool `json:"busy"`
	Stuck bool `json:"stuck"`
	// State says what the replica does or waits for, in words.
	State string `json:"state"`
	// Estimate is there instead of the rest where somebody has asked for it.
	Estimate *Estimate `json:"estimate,omitempty"`
}
