package units

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

const day = 24 * time.Hour

// timeUnits lists the printed units of a second and more, the largest first.
var timeUnits = []struct {
	name   string
	length time.Duration
}{{"d", day}, {"h", time.Hour}, {"m", time.Minute}, {"s", time.Second}}

// Duration formats a duration with at most two units, such as 3d4h, 15m, 2.1s or 210ms, and drops the remainder.
// A negative duration, such as an age measured across two clocks, becomes 0s.
func Duration(d time.Duration) string {
	d = max(d, 0).Truncate(precision(d))
	if d < time.Minute {
		return d.String()
	}
	var text strings.Builder
	for _, unit := range timeUnits {
		if d >= unit.length {
			fmt.Fprintf(&text, "%d%s", d/unit.length, unit.name)
			d %= unit.length
		}
	}
	return text.String()
}

// precision returns the smallest step that Duration shows of d.
func precision(d time.Duration) time.Duration {
	switch {
	case d >= day:
		return time.Hour
	case d >= time.Hour:
		return time.Minute
	case d >= 10*time.Second:
		return time.Second
	case d >= time.Second:
		return 100 * time.Millisecond
	case d >= 10*time.Millisecond:
		return time.Millisecond
	case d >= time.Millisecond:
		return 100 * time.Microsecond
	}
	return time.Microsecond
}

// DurationRoundedUp is like Duration for a figure that must not be understated, such as a replication lag. It shows
// no fraction of a second.
func DurationRoundedUp(d time.Duration) string {
	step := max(precision(d), time.Second)
	return Duration((min(d, math.MaxInt64-step) + step - 1).Truncate(step))
}

// Millis is like Duration for milliseconds. It also accepts settings that exceed the 292 years of a time.Duration.
func Millis(ms int64) string {
	if ms > math.MaxInt64/int64(time.Millisecond) {
		return fmt.Sprintf("%dd", ms/day.Milliseconds())
	}
	return Duration(time.Duration(max(ms, 0)) * time.Millisecond)
}

// ExactMillis formats the value of a setting for a suggested command, in the largest unit that keeps the value exact.
func ExactMillis(ms int64) string {
	for _, unit := range timeUnits {
		if length := unit.length.Milliseconds(); ms > 0 && ms%length == 0 {
			return strconv.FormatInt(ms/length, 10) + unit.name
		}
	}
	return strconv.FormatInt(ms, 10)
}

// Estimate formats an estimated number of seconds, such as "a few seconds" or "about 5m".
func Estimate(seconds int64) string {
	if seconds < 10 {
		return "a few seconds"
	}
	d := time.Duration(min(seconds, math.MaxInt64/int64(time.Second))) * time.Second
	if d >= 2*time.Minute {
		d = d.Round(time.Minute)
	}
	return "about " + Duration(d)
}

// Size formats bytes in binary units, such as "512 B" or "1.5 KiB". It rounds, so it does not suit a suggested command.
func Size(bytes int64) string {
	if bytes < 1024 {
		return fmt.Sprintf("%d B", bytes)
	}
	size, unit := float64(bytes)/1024, 0
	for ; size >= 1023.95; unit++ { // 1023.95 and above would be printed as 1024.0.
		size /= 1024
	}
	return fmt.Sprintf("%.1f %ciB", size, "KMGTPE"[unit])
}

// Rate formats bytes per second, such as "1.5 MiB/s".
func Rate(bytesPerSecond int64) string { return Size(bytesPerSecond) + "/s" }

// Integer is the type of a count.
type Integer interface {
	~int | ~int16 | ~int32 | ~int64 | ~uint32 | ~uint64
}

// Plural formats a count with a regular noun, such as "1 topic" or "3 topics".
func Plural[N Integer](n N, noun string) string { return fmt.Sprintf("%d %s", n, Noun(n, noun)) }

// PluralAs formats a count with a phrase whose plural is given, such as "1 offset was" or "3 offsets were".
func PluralAs[N Integer](n N, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

// Noun returns the form of a regular noun that follows the count n, such as "keys", "copies" or "batches".
func Noun[N Integer](n N, noun string) string {
	if n == 1 {
		return noun
	}
	if stem, ok := strings.CutSuffix(noun, "y"); ok && strings.TrimRight(stem, "aeiou") == stem {
		return stem + "ies"
	}
	for _, ending := range []string{"s", "x", "sh", "tch"} {
		if strings.HasSuffix(noun, ending) {
			return noun + "es"
		}
	}
	return noun + "s"
}
