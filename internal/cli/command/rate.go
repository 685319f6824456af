package command

import (
	"math"

	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/units"
)

// ParseRate parses the throttle of a mirror link or a restore, in bytes per second, such as "50MiB". It returns 0
// for "none".
func ParseRate(text string) (int64, error) {
	rate, ok := units.ParseRate(text)
	if text == "none" {
		return 0, nil
	}
	if !ok || math.IsNaN(rate) || rate < 0 || rate > 1<<50 || 0 < rate && rate < 1 {
		return 0, failure.Usagef("%q is not a rate; expected bytes a second such as 50MiB, or none", text)
	}
	return int64(rate), nil
}

// RateText formats a per-broker throttle in bytes per second, or "none" for 0.
func RateText(rate int64) string {
	if rate == 0 {
		return "none"
	}
	return units.Rate(rate) + " for each broker"
}
