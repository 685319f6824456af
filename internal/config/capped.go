package config

import (
	"fmt"
	"time"
)

// capNotice returns a message saying that the value `text` exceeds k.Most and is treated as k.Most. It returns ""
// if the value is not capped.
func (k Key) capNotice(text string) string {
	if v, err := ParseValue(k.Type, text); k.Most == 0 || err != nil || v.Int <= k.Most {
		return ""
	}
	return fmt.Sprintf("more than %d counts as %d", k.Most, k.Most)
}

// CapWarning returns a warning if the value of a topic or broker setting exceeds the setting's effective maximum,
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
