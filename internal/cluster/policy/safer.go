package policy

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/config"
)

// Safer is the value of a policy setting that keeps whatever x or y keeps: the larger limit, fsync, and only
// the cleanup policies that both name. A value that does not parse counts as keeping everything.
func Safer(key, x, y string) string {
	if key == config.MinISRKey {
		return saferMinISR(x, y)
	}
	x, y = readable(key, x), readable(key, y)
	switch key {
	case config.DurabilityKey:
		if x == y {
			return x
		}
		return keepsAll(key)
	case config.CleanupPolicyKey:
		both := slices.DeleteFunc(strings.Split(x, ","), func(p string) bool { return !slices.Contains(strings.Split(y, ","), p) })
		return strings.Join(both, ",")
	}
	if limit(x) >= limit(y) {
		return x
	}
	return y
}

// saferMinISR takes an empty value for the derived one, a majority of the replicas. That is never less than a
// default of 1 or 2, which the replicas of a topic bound; a default of 3 is more than a majority of three.
func saferMinISR(x, y string) string {
	rank := func(text string) float64 {
		if n, err := strconv.Atoi(text); err == nil {
			return float64(n)
		}
		return 2.5
	}
	if rank(x) >= rank(y) {
		return x
	}
	return y
}

// limit orders numbers by what they keep. -1 means no limit, and is beyond every other.
func limit(text string) uint64 {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return math.MaxUint64
	}
	return n
}

func readable(key, text string) string {
	if canonical, valid := config.PolicyValue(key, text); valid {
		return canonical
	}
	return keepsAll(key)
}

// keepsAll is the safest value of a setting other than min ISR.
func keepsAll(key string) string {
	switch key {
	case config.DurabilityKey:
		return config.DurabilityFsync.String()
	case config.CleanupPolicyKey:
		return ""
	case config.RetentionMsKey, config.RetentionBytesKey:
		return "-1"
	case config.OffsetsRetentionKey:
		return strconv.Itoa(math.MaxInt32)
	}
	return strconv.FormatInt(math.MaxInt64, 10)
}

// safest is Safer of one value or more.
func safest(key string, values []string) string {
	found := values[0]
	for _, v := range values {
		found = Safer(key, found, v)
	}
	return found
}
