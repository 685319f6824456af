package userpages

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/units"
	"holdfast/internal/security/quota"
)

func isByteRate(kind quota.Kind) bool {
	return kind == quota.ProducedBytes || kind == quota.ConsumedBytes
}

// parseLimit parses the limit of the named quota. Only a byte rate may have a size's unit, and only request_percentage a
// percent sign. `plain` is the limit as `holdfast quota set` takes it.
func parseLimit(key, typed string) (value float64, plain string, _ error) {
	kind, _ := quota.KindOf(key) // The brokers refuse an unknown quota.
	suffix, example := "/s", "50"
	if kind == quota.RequestTime {
		suffix, example = "%", "50 or 50%"
	}
	plain = strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(typed), suffix))
	value, err := strconv.ParseFloat(plain, 64)
	isNumber := err == nil
	if isByteRate(kind) {
		value, isNumber = units.ParseRate(plain)
		example = "1000000 or 10MiB"
	}
	if !isNumber {
		return 0, "", failure.Usagef("the limit of %s must be a number such as %s, but is %q", key, example, typed)
	}
	return value, plain, nil
}

// limitText formats a limit without rounding it, so that parseLimit returns the same value.
func limitText(key string, value float64) string {
	kind, _ := quota.KindOf(key)
	unit := ""
	for _, larger := range []string{"KiB", "MiB", "GiB"} {
		if !isByteRate(kind) || math.Mod(value, 1024) != 0 {
			break
		}
		value, unit = value/1024, larger
	}
	return fmt.Sprint(strconv.FormatFloat(value, 'f', -1, 64), unit)
}
