package failback

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// Deadlines returns the events that will make the failback of a promoted topic with the given configs impossible.
// Each text completes the sentence "Failback ends when ...".
func Deadlines(settings map[string]string) (texts []string) {
	// A config that the topic does not set has the cluster's default, so only its name can be shown.
	limit := func(key string, format func(int64) string) (_ string, applies bool) {
		n, err := strconv.ParseInt(settings[key], 10, 64)
		if err != nil {
			return key, true
		}
		return fmt.Sprintf("%s (%s)", key, format(n)), n >= 0 && n < math.MaxInt64
	}
	policy, isSet := settings["cleanup.policy"]
	if !isSet || strings.Contains(policy, "delete") {
		var limits []string
		if text, applies := limit("retention.ms", units.Millis); applies {
			limits = append(limits, text)
		}
		if text, applies := limit("retention.bytes", func(n int64) string { return fmt.Sprint(n) }); applies {
			limits = append(limits, text)
		}
		if len(limits) > 0 {
			texts = append(texts, strings.Join(limits, " or ")+" removes a record that was written here")
		}
	}
	if text, applies := limit("delete.retention.ms", units.Millis); applies && strings.Contains(policy, "compact") {
		texts = append(texts, text+" removes a tombstone or transaction marker that was written here")
	}
	return texts
}

// WhyEnded returns why the local log of a partition no longer allows a failback, or "" if the log still does.
// `first` is the first offset after the promotion, and `start` is the log start offset.
func WhyEnded(first, start kafka.Offset, c Compaction) string {
	switch {
	case start > first:
		return "retention or a trim has removed records that were written here after the promotion"
	case c == Reaped:
		return reapedText
	}
	return ""
}
