package config

import (
	"fmt"
	"time"
)

// capping says what counts instead of a value above Most. It is empty for any other.
func (k Key) capping(text string) string {
	if v, err := ParseValue(k.Type, text); k.Most == 0 || err != nil || v.Int <= k.Most {
		return ""
	}
	return fmt.Sprintf("more than %d counts as %d", k.Most, k.Most)
}

// Capping is the message for a setting of a topic or a broker whose value is above what has an effect, or empty.
func Capping(name, text string) string {
	k, known := topicIndex.find(name)
	if !known {
		k, _ = rowOf(name)
	}
	if why := k.capping(text); why != "" {
		return name + ": " + why
	}
	return ""
}

// connectionIdle is what connections.max.idle.ms counts as.
func connectionIdle(ms int64) time.Duration {
	if ms < 0 {
		return 100 * 365 * 24 * time.Hour
	}
	return max(millis(ms), time.Second)
}
