package units

import (
	"math"
	"testing"
	"time"
)

func TestFormat(t *testing.T) {
	for i, c := range [][2]string{
		{Duration(-time.Hour), "0s"}, {Duration(0), "0s"}, {Duration(120_400), "120µs"}, {Duration(1_250_000), "1.2ms"},
		{Duration(200 * time.Second), "3m20s"}, {Duration(time.Hour + time.Second), "1h"}, {Duration(day - 1), "23h59m"},
		{Duration(day), "1d"}, {Duration(76*time.Hour + time.Minute), "3d4h"},
		{DurationRoundedUp(0), "0s"}, {DurationRoundedUp(1), "1s"}, {DurationRoundedUp(time.Hour + 1), "1h1m"},
		{DurationRoundedUp(day - 1), "1d"}, {DurationRoundedUp(math.MaxInt64), "106751d23h"},
		{Millis(210), "210ms"}, {Millis(1250), "1.2s"}, {Millis(12_500), "12s"},
		{Millis(math.MaxInt64), "106751991167d"}, {Millis(math.MinInt64 + 1), "0s"},
		{ExactMillis(-1), "-1"}, {ExactMillis(0), "0"}, {ExactMillis(1500), "1500"}, {ExactMillis(90_000_000), "25h"},
		{Estimate(9), "a few seconds"}, {Estimate(90), "about 1m30s"}, {Estimate(290), "about 5m"},
		{Estimate(math.MaxInt64), "about 106751d23h"},
		{Size(1023), "1023 B"}, {Size(1536), "1.5 KiB"}, {Size(1<<20 - 1), "1.0 MiB"}, {Size(math.MaxInt64), "8.0 EiB"},
		{Rate(1 << 20), "1.0 MiB/s"},
		{Plural(1, "topic"), "1 topic"}, {Plural(0, "key"), "0 keys"}, {Plural(2, "copy"), "2 copies"},
		{Plural(2, "batch"), "2 batches"}, {Plural(2, "epoch"), "2 epochs"},
		{PluralAs(1, "lock has", "locks have"), "1 lock has"}, {PluralAs(2, "lock has", "locks have"), "2 locks have"},
	} {
		if c[0] != c[1] {
			t.Errorf("case %d: got %q, want %q", i, c[0], c[1])
		}
	}
}

func TestPrintedDurationsParse(t *testing.T) {
	for d := time.Millisecond; d < 10_000*day; d += d / 7 {
		if got, err := ParseDuration(Duration(d)); err != nil || got > d || got < d-d/10 {
			t.Errorf("%v is printed as %s, which parses as %v, %v", d, Duration(d), got, err)
		}
		if got, err := ParseDuration(DurationRoundedUp(d)); err != nil || got < d {
			t.Errorf("%v is rounded up to %s, which parses as %v, %v", d, DurationRoundedUp(d), got, err)
		}
	}
}
