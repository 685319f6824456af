package policy

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/config"
)

// Safer returns the value of the setting `key` that keeps all data that either x or y keeps: the larger limit,
// fsync over page-cache, and only the cleanup policies that both list. An unparsable value counts as keeping
// everything.
func Safer(key, x, y string) string {
	if key == config.MinISRKey {
		return saferMinISR(x, y)
	}
	x, y = canonicalOrSafest(key, x), canonicalOrSafest(key, y)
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

// saferMinISR returns the safer of two min ISR defaults. An empty value means a majority of the replicas, and ranks
// between 2 and 3: a default of 1 or 2, capped by the replication factor, never exceeds a majority, while 3 exceeds
// a majority of three replicas.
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

// limit parses a retention limit so that a larger result keeps more data. The value -1 means unlimited, and yields
// the largest result. The local retention -2, which evicts nothing either, yields the next smaller result.
func limit(text string) uint64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return math.MaxUint64
	}
	return uint64(n)
}

func canonicalOrSafest(key, text string) string {
	if canonical, valid := config.PolicyValue(key, text); valid {
		return canonical
	}
	return keepsAll(key)
}

// keepsAll returns the value of a setting that keeps the most data. It must not be used for min ISR.
func keepsAll(key string) string {
	switch key {
	case config.DurabilityKey:
		return config.DurabilityFsync.String()
	case config.CleanupPolicyKey:
		return ""
	case config.RetentionMsKey, config.RetentionBytesKey:
		return "-1"
	case config.LocalRetentionMsDefaultKey, config.LocalRetentionBytesDefaultKey:
		return strconv.Itoa(config.FollowsRetention)
	case config.OffsetsRetentionKey:
		return strconv.Itoa(math.MaxInt32)
	}
	return strconv.FormatInt(math.MaxInt64, 10)
}

// safest returns the value that keeps all data that any of `values` keeps. `values` must not be empty.
func safest(key string, values []string) string {
	found := values[0]
	for _, v := range values {
		found = Safer(key, found, v)
	}
	return found
}
