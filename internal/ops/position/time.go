package position

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// toRFC3339 converts a time in the format that commands and pages print into RFC 3339. UTC is the only zone name
// accepted, because other names are ambiguous.
var toRFC3339 = strings.NewReplacer(" UTC", "Z", " +", "+", " -", "-", " ", "T")

// ParseTime parses RFC 3339, a date with an optional time of day, Unix milliseconds, or a negative duration
// relative to `now`. A time without a zone is in UTC.
func ParseTime(text string, now time.Time) (time.Time, error) {
	at, err := parseTime(strings.TrimSpace(text), now)
	if err == nil && at.UnixMilli() < 0 { // Clamp to 0, because a broker reads the timestamp -1 as the end of the partition.
		return time.UnixMilli(0), nil
	}
	return at, err
}

func parseTime(text string, now time.Time) (time.Time, error) {
	if strings.HasPrefix(text, "-") {
		d, err := time.ParseDuration(text)
		if err != nil {
			return time.Time{}, errors.New("expected a duration before now in h, m or s, such as -24h or -30m")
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

// CheckUnit returns an error for a number that was probably not meant as Unix milliseconds: one that gives a time
// between 2001 and 2096 when read as a date, or as seconds, microseconds or nanoseconds. Any other text is
// accepted.
func CheckUnit(text string) error {
	const from, to = 1e9, 4e9 // The bounds are in Unix seconds.
	n, _ := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	for name, perSecond := range map[string]int64{"seconds": 1, "microseconds": 1e6, "nanoseconds": 1e9} {
		if seconds := n / perSecond; seconds >= from && seconds < to {
			return fmt.Errorf("%d looks like a time in %s, but numbers are milliseconds, and this one is in the year %d: write %s",
				n, name, time.UnixMilli(n).UTC().Year(), time.Unix(0, n*(1e9/perSecond)).UTC().Format(time.RFC3339Nano))
		}
	}
	for _, layout := range []string{"20060102150405", "200601021504", "20060102"} {
		if at, err := time.Parse(layout, strings.TrimSpace(text)); err == nil && at.Unix() >= from && at.Unix() < to {
			return fmt.Errorf("%d looks like a date, but numbers are milliseconds, and this one is in the year %d: write %s",
				n, time.UnixMilli(n).UTC().Year(), at.Format(time.RFC3339))
		}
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
		if err := CheckUnit(strings.TrimPrefix(part, "@")); err != nil {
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
	switch {
	case err != nil:
		return Point{}, err
	case r.To.Kind != PointNone:
		return Point{}, errors.New("expected a single position, not a range")
	}
	return r.From, nil
}

// CheckReached returns an error for an offset that is beyond `reached`, the highest end offset, and looks like a
// recent time in Unix milliseconds. The user has then probably forgotten the "@".
func CheckReached(text string, reached int64) error {
	const from, to = 1e12, 4e12 // The bounds are in Unix milliseconds.
	if n, _ := strconv.ParseInt(text, 10, 64); n > reached && n >= from && n < to {
		return fmt.Errorf("offset %d is beyond the end, and looks like a time: write @%d for that time, or end", n, n)
	}
	return nil
}

// Time returns the point's time, or the zero time if the point was not given as a time.
func (p Point) Time() time.Time { return p.at }

// Date returns the point's time formatted in UTC, or "" if the point was not given as a time.
func (p Point) Date() string {
	if p.Kind != pointInstant {
		return ""
	}
	return p.at.UTC().Format("2006-01-02 15:04:05.999 UTC")
}
