package position

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/platform/units"
)

// toRFC3339 converts a time in the format that commands and pages print into RFC 3339. UTC is the only zone name
// accepted, because other names are ambiguous.
var toRFC3339 = strings.NewReplacer(" UTC", "Z", " +", "+", " -", "-", " ", "T")

// ParseTime parses RFC 3339, a date with an optional time of day, Unix milliseconds, or a negative duration
// relative to `now`. A time without a zone is in UTC. A leading "@" is optional.
func ParseTime(text string, now time.Time) (time.Time, error) {
	at, err := parseTime(bare(text), now)
	if err == nil && at.UnixMilli() < 0 { // Clamp to 0, because a broker reads the timestamp -1 as the end of the partition.
		return time.UnixMilli(0), nil
	}
	return at, err
}

// bare returns a time without surrounding space, and without the "@" that tells it from an offset.
func bare(text string) string { return strings.TrimPrefix(strings.TrimSpace(text), "@") }

func parseTime(text string, now time.Time) (time.Time, error) {
	if strings.HasPrefix(text, "-") {
		d, err := units.ParseDuration(text)
		if err != nil {
			return time.Time{}, err
		}
		return now.Add(d), nil
	}
	if ms, err := strconv.ParseInt(text, 10, 64); err == nil {
		return time.UnixMilli(ms), nil
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04Z07:00",
		"2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly} {
		if at, err := time.Parse(layout, toRFC3339.Replace(text)); err == nil {
			return at, nil
		}
	}
	return time.Time{}, fmt.Errorf("%q is not a time; expected 2026-01-31, 2026-01-31T12:00:00Z, milliseconds since 1970, or -24h", text)
}

// unitMillis is the unit of a number that is given as a time.
const unitMillis = "a time in milliseconds"

// likelyTime returns the time between 2001 and 2096 that n gives as a Unix time in any unit, or as the digits of a
// date. `reading` says which of these it is, and is empty if there is no such time.
func likelyTime(n int64) (at time.Time, reading string) {
	const from, to = 1e9, 4e9 // The bounds are in Unix seconds.
	for reading, perSecond := range map[string]int64{"a time in seconds": 1, unitMillis: 1e3, "a time in microseconds": 1e6,
		"a time in nanoseconds": 1e9} {
		if seconds := n / perSecond; seconds >= from && seconds < to {
			return time.Unix(0, n*(1e9/perSecond)).UTC(), reading
		}
	}
	for _, layout := range []string{"20060102150405", "200601021504", "20060102"} {
		if at, err := time.Parse(layout, strconv.FormatInt(n, 10)); err == nil && at.Unix() >= from && at.Unix() < to {
			return at, "a date"
		}
	}
	return time.Time{}, ""
}

// CheckUnit returns an error for a number that looks like a date, or like a Unix time in another unit than
// milliseconds. Any other text is accepted.
func CheckUnit(text string) error {
	n, _ := strconv.ParseInt(bare(text), 10, 64)
	if at, reading := likelyTime(n); reading != "" && reading != unitMillis {
		return fmt.Errorf("%d looks like %s, but numbers are milliseconds, and this one is in the year %d: write %s",
			n, reading, time.UnixMilli(n).UTC().Year(), at.Format(time.RFC3339Nano))
	}
	return nil
}

// CheckUnits applies CheckUnit to each time in a text in the syntax of ParseOffsets. It also rejects a time of day
// without a date.
func CheckUnits(text string) error {
	if !strings.HasPrefix(text, "@") {
		return nil
	}
	if _, err := time.Parse("@15:04", text); err == nil {
		return fmt.Errorf("%s looks like a time of day, but is a range of milliseconds: add the date, as in @2026-01-31T12:00", text)
	}
	for part := range strings.SplitSeq(text, ":") {
		if err := CheckUnit(strings.TrimLeft(part, "@")); err != nil {
			return err
		}
	}
	return nil
}

// ParseTarget parses the single position that a group's offsets are reset to, or that a topic is trimmed to. A
// range is an error.
func ParseTarget(text string, now time.Time) (Point, error) {
	if err := CheckUnits(text); err != nil {
		return Point{}, err
	}
	r, err := ParseOffsets(text, now)
	switch meant, isRange := meantAsTime(text, now); {
	case err != nil && (strings.HasPrefix(text, "@") || meant != "" && !isRange):
		return Point{}, err
	case err != nil: // The other errors of ParseOffsets suggest ranges.
		return Point{}, fmt.Errorf("%q is not an offset; expected start, end, N, +N, -N or @TIME", text)
	case r.To.Kind != PointNone:
		return Point{}, errors.New("expected a single position, not a range")
	}
	return r.From, nil
}

// CheckReached returns an error for an offset that is beyond the end of every partition and looks like a time, which
// is what the number means in `rpk group seek`.
func (m Marks) CheckReached(p Point) error {
	at, reading := likelyTime(p.N)
	if p.Kind != PointExact || reading == "" {
		return nil
	}
	for _, partitions := range m.Ends {
		for _, end := range partitions {
			if end.Offset >= p.N {
				return nil
			}
		}
	}
	return fmt.Errorf("offset %d is beyond the end, and looks like %s: give the time as @%d or @%s, or use end to skip all records",
		p.N, reading, at.UnixMilli(), at.Format(time.RFC3339Nano))
}

// Time returns the point's time, or the zero time if the point was not given as a time.
func (p Point) Time() time.Time { return p.at }

// Absolute returns a text for ParseTime that means the same time whenever it is parsed. Only a relative time changes.
func Absolute(text string, now time.Time) string {
	at, err := ParseTime(text, now)
	if err != nil || !IsRelative(text) {
		return text
	}
	return at.UTC().Format(time.RFC3339Nano)
}

// IsRelative reports whether a time is given as a duration before now.
func IsRelative(text string) bool { return strings.HasPrefix(bare(text), "-") }

// FutureWarning returns a warning for a reset of offsets to a time after `now`, and "" for any other point.
func (p Point) FutureWarning(now time.Time) string {
	if !p.at.After(now) {
		return ""
	}
	return fmt.Sprintf("%s is in the future, so the group goes to the end of each partition that has no record with such a "+
		"timestamp. It does not wait for that time. A time without a zone is in UTC.", p.Date())
}

// Date returns the point's time formatted in UTC, or "" if the point was not given as a time.
func (p Point) Date() string {
	if p.Kind != pointInstant {
		return ""
	}
	return p.at.UTC().Format("2006-01-02 15:04:05.999 UTC")
}
