package userpages

import (
	"fmt"
	"math"
	"strconv"

	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/security/quota"
)

// limitText formats a limit without rounding it, so that accessadmin.ParseLimit returns the same value.
func limitText(key string, value float64) string {
	kind, _ := quota.KindOf(key)
	unit := ""
	for _, larger := range []string{"KiB", "MiB", "GiB"} {
		if !accessadmin.IsByteRate(kind) || math.Mod(value, 1024) != 0 {
			break
		}
		value, unit = value/1024, larger
	}
	return fmt.Sprint(strconv.FormatFloat(value, 'f', -1, 64), unit)
}
