package config

import (
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"

	"holdfast/internal/platform/units"
)

// measure describes what a numeric setting counts, and which units a person may write for it.
type measure struct {
	noun    string // noun names the setting's own unit, such as "milliseconds".
	size    int64  // size is the setting's own unit, in the nanoseconds or bytes that parse returns.
	parse   func(text string) (*big.Rat, bool)
	example string
}

// startsAsNumber matches the values that PlainValue tries to convert.
var startsAsNumber = regexp.MustCompile(`^[-+]?\.?[0-9]`)

// measureOf returns what a setting counts. It goes by Kafka's naming conventions, so that it also covers settings
// that only another broker knows.
func measureOf(name string) (measure, bool) {
	switch name[strings.LastIndexByte(name, '.')+1:] {
	case "ms":
		return measure{"milliseconds", 1e6, units.Nanoseconds, units.DurationExample}, true
	case "seconds":
		return measure{"seconds", 1e9, units.Nanoseconds, units.DurationExample}, true
	case "minutes":
		return measure{"minutes", 60e9, units.Nanoseconds, units.DurationExample}, true
	case "hours":
		return measure{"hours", 3600e9, units.Nanoseconds, units.DurationExample}, true
	}
	isSize := strings.Contains(name, ".bytes") || strings.HasSuffix(name, ".buffer.size") || strings.HasSuffix(name, ".throttled.rate")
	return measure{"bytes", 1, units.Bytes, units.SizeExample}, isSize
}

// PlainValue converts a duration such as 7d, or a size such as 1GiB, to the number that Kafka's protocol expects
// for the setting `name`. Every other value is returned unchanged, for the broker to judge. The error is a
// *ValueError.
//
// Only commands and the console convert values. A broker accepts plain numbers alone, so that Kafka's clients can
// parse every setting that the broker describes.
func PlainValue(name, text string) (string, error) {
	m, measured := measureOf(name)
	trimmed := strings.TrimSpace(text)
	if _, err := strconv.ParseFloat(trimmed, 64); err == nil || !measured || !startsAsNumber.MatchString(trimmed) {
		return text, nil
	}
	n, cause := m.convert(trimmed)
	if cause != "" {
		return "", &ValueError{Key: clip(name), Value: clip(text), Cause: cause}
	}
	return strconv.FormatInt(n, 10), nil
}

// convert returns the amount in `text` in the setting's own unit, or the reason why there is no such number.
func (m measure) convert(text string) (n int64, cause string) {
	sum, ok := m.parse(text)
	if !ok {
		return 0, fmt.Sprintf("expected a number of %s, or a value such as %s", m.noun, m.example)
	}
	sum.Quo(sum, big.NewRat(m.size, 1))
	switch {
	case !sum.IsInt():
		return 0, "expected a whole number of " + m.noun
	case !sum.Num().IsInt64():
		return 0, "the value is too large for a 64-bit number of " + m.noun
	}
	return sum.Num().Int64(), ""
}

// unitHint returns the cause for a broker's refusal of a value that has a unit, with the number to send instead. It
// returns "" for other values.
func unitHint(name, text string) string {
	plain, err := PlainValue(name, text)
	m, _ := measureOf(name)
	switch {
	case err != nil:
		return fmt.Sprintf("expected a whole number of %s, without a unit", m.noun)
	case plain == text:
		return ""
	}
	return fmt.Sprintf("expected a whole number without a unit; %s is %s %s", clip(strings.TrimSpace(text)), plain, m.noun)
}

// inOtherUnit returns the known setting that differs from `name` only in the unit at its end, such as retention.ms
// for retention.hours.
func (x index) inOtherUnit(name string) (string, bool) {
	at := strings.LastIndexByte(name, '.') + 1
	other := name[:at]
	switch name[at:] {
	case "millis", "s", "sec", "secs", "seconds", "min", "mins", "minute", "minutes", "h", "hour", "hours", "d", "day", "days", "weeks":
		other += "ms"
	case "size", "kb", "mb", "gb":
		other += "bytes"
	}
	_, known := x.find(other)
	return other, known
}
