package display

import (
	"strconv"
	"strings"
)

// ParseAmount parses a number with an optional unit: KiB, MiB or GiB.
func ParseAmount(text string) (float64, bool) {
	unit := 1.0
	for i, name := range []string{"KiB", "MiB", "GiB"} {
		if rest, ok := strings.CutSuffix(text, name); ok {
			text, unit = strings.TrimSpace(rest), float64(int64(1)<<(10*(i+1)))
		}
	}
	v, err := strconv.ParseFloat(text, 64)
	return v * unit, err == nil
}
