// Package units parses and prints durations and sizes, such as 7d and 1GiB, and prints counts with their nouns.
package units

import (
	"errors"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// These examples complete an error message after "such as".
const (
	DurationExample = "7d or 1h30m (units: ms, s, m, h, d, w)"
	SizeExample     = "1GiB (units: B, KiB, MiB, GiB, TiB, KB, MB, GB, TB)"
)

var (
	nanosecondsIn = map[string]int64{"ns": 1, "us": 1e3, "µs": 1e3, "μs": 1e3, "ms": 1e6, "s": 1e9, "m": 60e9, "min": 60e9,
		"h": 3600e9, "d": 86_400e9, "w": 604_800e9}
	// bytesIn has no K, M or G, because some tools read these as powers of 1000 and others as powers of 1024.
	bytesIn = map[string]int64{"B": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30, "TiB": 1 << 40,
		"kB": 1e3, "KB": 1e3, "MB": 1e6, "GB": 1e9, "TB": 1e12}
	// amountPart matches a number and its unit at the start of a text.
	amountPart = regexp.MustCompile(`^([0-9]{1,20}(?:\.[0-9]{0,20})?|\.[0-9]{1,20}) ?(\pL+) ?`)
)

// Nanoseconds returns the exact value of a duration that has units and no sign.
func Nanoseconds(text string) (*big.Rat, bool) { return sum(text, nanosecondsIn) }

// Bytes returns the exact value of a size that has units and no sign.
func Bytes(text string) (*big.Rat, bool) { return sum(text, bytesIn) }

func sum(text string, units map[string]int64) (*big.Rat, bool) {
	total := new(big.Rat)
	for {
		part := amountPart.FindStringSubmatch(text)
		if part == nil || units[part[2]] == 0 {
			return nil, false
		}
		amount, _ := new(big.Rat).SetString(part[1]) // amountPart matches only decimal numbers.
		total.Add(total, amount.Mul(amount, big.NewRat(units[part[2]], 1)))
		if text = text[len(part[0]):]; text == "" {
			return total, true
		}
	}
}

// ParseDuration extends time.ParseDuration with the units min, d and w. A day is always 24 hours.
func ParseDuration(text string) (time.Duration, error) {
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	unsigned, negative := strings.CutPrefix(text, "-")
	exact, ok := Nanoseconds(unsigned)
	if !ok {
		return 0, errors.New("expected a duration such as " + DurationExample)
	}
	n := new(big.Int).Quo(exact.Num(), exact.Denom())
	if negative {
		n.Neg(n)
	}
	if !n.IsInt64() {
		return 0, errors.New("expected a duration of at most 292 years")
	}
	return time.Duration(n.Int64()), nil
}

// ParseRate parses a number or a size, with an optional "/s". The result may be negative, infinite or NaN.
func ParseRate(text string) (float64, bool) {
	text = strings.TrimSuffix(text, "/s")
	if exact, ok := Bytes(text); ok {
		rate, _ := exact.Float64()
		return rate, true
	}
	if rate, err := strconv.ParseFloat(text, 64); err == nil {
		return rate, true
	}
	// Quotas are floating-point numbers, so a rate may also have a sign or an exponent before its unit.
	number := strings.TrimRight(text, "kKMGTiB")
	unit, known := bytesIn[text[len(number):]]
	rate, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	return rate * float64(unit), known && err == nil
}
