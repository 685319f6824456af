package command

import (
	"math"
	"strings"

	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
)

// ParseRate reads the throttle of a link or a restore. That of "none" is 0.
func ParseRate(text string) (int64, error) {
	rate, ok := ParseAmount(strings.TrimSuffix(text, "/s"))
	if text == "none" {
		return 0, nil
	}
	if !ok || math.IsNaN(rate) || rate < 0 || rate > 1<<50 || 0 < rate && rate < 1 {
		return 0, failure.Usagef("%q is not a rate; expected bytes a second such as 50MiB, or none", text)
	}
	return int64(rate), nil
}

// RateText is such a throttle for people.
func RateText(rate int64) string {
	if rate == 0 {
		return "none"
	}
	return display.BytesText(rate) + "/s for each broker"
}
