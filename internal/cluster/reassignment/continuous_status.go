package reassignment

import "holdfast/internal/protocol/kafka"

// ContinuousStatus describes continuous balancing for operators.
type ContinuousStatus struct {
	Enabled     bool  `json:"enabled"`
	BytesPerDay int64 `json:"bytes_per_day"`
	// BytesLeft is the part of the budget that was not spent in the last 24 hours.
	BytesLeft int64 `json:"budget_bytes_left"`
	// Decisions lists the latest decisions of the active controller, newest first.
	Decisions []LoggedDecision `json:"decisions"`
}

// LoggedDecision is a decision of continuous balancing, with the time at which it was made. A decision that repeats
// the previous one and moves nothing is not logged again.
type LoggedDecision struct {
	At kafka.Timestamp `json:"at_ms"`
	Decision
}
