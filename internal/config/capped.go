package config

import (
	"fmt"
	"time"
)

// capNotice returns a message saying that the value `text` is treated as k.Least or k.Most, or "" if it applies as it is.
func (k Key) capNotice(text string) string {
	switch v, err := ParseValue(k.Type, text); {
	case err != nil || k.Rule.check(v) != nil:
	case k.Most > 0 && v.Int > k.Most:
		return fmt.Sprintf("more than %d counts as %d", k.Most, k.Most)
	case k.Least != nil && v.Int < *k.Least:
		return fmt.Sprintf("less than %d counts as %d", *k.Least, *k.Least)
	}
	return ""
}

func least(n int64) *int64 { return &n }

// CapWarning returns a warning if the value of a topic or broker setting is outside the range that has an effect,
// and "" otherwise.
func CapWarning(name, text string) string {
	k, known := topicIndex.find(name)
	if !known {
		k, _ = rowOf(name)
	}
	if why := k.capNotice(text); why != "" {
		return name + ": " + why
	}
	return ""
}

// connectionIdle converts connections.max.idle.ms to the effective idle timeout. The minimum is one second, and a
// negative value disables the timeout (100 years).
func connectionIdle(ms int64) time.Duration {
	if ms < 0 {
		return 100 * 365 * 24 * time.Hour
	}
	return max(millis(ms), time.Second)
}
