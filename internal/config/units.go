package config

import (
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

// measure describes what a numeric setting counts, and which units a person may write for it.
type measure struct {
	noun    string           // noun names the setting's own unit, such as "milliseconds".
	size    int64            // size is the setting's own unit, on the scale of `units`.
	units   map[string]int64 // units holds the milliseconds or bytes of each unit.
	example string
}

var (
	timeUnits = map[string]int64{"ms": 1, "s": 1000, "m": 60_000, "min": 60_000, "h": 3_600_000, "d": 86_400_000, "w": 604_800_000}
	// sizeUnits has no K, M or G, because some tools read these as powers of 1000 and others as powers of 1024.
	sizeUnits = map[string]int64{"B": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30, "TiB": 1 << 40,
		"kB": 1e3, "KB": 1e3, "MB": 1e6, "GB": 1e9, "TB": 1e12}
	// amountPart matches a number and its unit at the start of a text.
	amountPart = regexp.MustCompile(`^([0-9]{1,20}(?:\.[0-9]{1,20})?) ?([A-Za-z]+) ?`)
	// startsAsNumber matches the values that PlainValue tries to convert.
	startsAsNumber = regexp.MustCompile(`^[-+]?\.?[0-9]`)
)

// measureOf returns what a setting counts. It goes by Kafka's naming conventions, so that it also covers settings
// that only another broker knows.
func measureOf(name string) (measure, bool) {
	const times, sizes = "7d or 1h30m (units: ms, s, m, h, d, w)", "1GiB (units: B, KiB, MiB, GiB, TiB, KB, MB, GB, TB)"
	switch name[strings.LastIndexByte(name, '.')+1:] {
	case "ms":
		return measure{"milliseconds", 1, timeUnits, times}, true
	case "seconds":
		return measure{"seconds", timeUnits["s"], timeUnits, times}, true
	case "minutes":
		return measure{"minutes", timeUnits["m"], timeUnits, times}, true
	case "hours":
		return measure{"hours", timeUnits["h"], timeUnits, times}, true
	}
	isSize := strings.Contains(name, ".bytes") || strings.HasSuffix(name, ".buffer.size") || strings.HasSuffix(name, ".throttled.rate")
	return measure{"bytes", 1, sizeUnits, sizes}, isSize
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
	sum := new(big.Rat)
	for text != "" {
		part := amountPart.FindStringSubmatch(text)
		if part == nil || m.units[part[2]] == 0 {
			return 0, fmt.Sprintf("expected a number of %s, or a value such as %s", m.noun, m.example)
		}
		amount, _ := new(big.Rat).SetString(part[1]) // amountPart matches only decimal numbers.
		sum.Add(sum, amount.Mul(amount, big.NewRat(m.units[part[2]], m.size)))
		text = text[len(part[0]):]
	}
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
