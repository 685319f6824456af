package config_test

import (
	"strconv"
	"strings"
	"testing"

	"holdfast/internal/config"
)

func TestPlainValue_ConvertsUnits(t *testing.T) {
	for pair, want := range map[string]string{
		"retention.ms=7d": "604800000", "retention.ms= 1h 30m ": "5400000", "segment.ms=1.5s": "1500", "retention.ms=2w": "1209600000",
		"retention.ms=500ms": "500", "log.retention.hours=7d": "168", "offsets.retention.minutes=1d": "1440",
		"retention.bytes=1GiB": "1073741824", "retention.bytes=1.5 KiB": "1536", "max.message.bytes=10MB": "10000000",
		"move.bytes.per.second=32MiB": "33554432", "leader.replication.throttled.rate=1KiB": "1024",
		// These values are left to the broker.
		"retention.ms=-1": "-1", "retention.ms=soon": "soon", "retention.ms=": "", "segment.bytes=1e6": "1e6",
		"retention.groups=7d": "7d", "min.insync.replicas=2d": "2d",
		// A value after "!" is a part of the error.
		"retention.ms=1GiB": "!milliseconds", "retention.bytes=7d": "!bytes", "retention.bytes=1G": "!GiB", "retention.ms=1M": "!7d",
		"retention.ms=-1d": "!7d", "retention.ms=1h30": "!7d", "retention.ms=0.5ms": "!whole", "log.retention.hours=90m": "!whole",
		"retention.bytes=99999999TiB": "!too large",
	} {
		key, value, _ := strings.Cut(pair, "=")
		got, err := config.PlainValue(key, value)
		if part, refused := strings.CutPrefix(want, "!"); refused {
			if err == nil || !strings.Contains(err.Error(), part) {
				t.Errorf("%s: got %q, %v; want an error with %q", pair, got, err, part)
			}
		} else if got != want || err != nil {
			t.Errorf("%s: got %q, %v; want %q", pair, got, err, want)
		}
	}
}

func TestValidateTopic_NamesTheUnitOfTheSetting(t *testing.T) {
	for pair, want := range map[string]string{
		"retention.ms=7d":      "7d is 604800000 milliseconds",
		"retention.bytes=1GiB": "1GiB is 1073741824 bytes",
		"retention.bytes=5m":   "a whole number of bytes",
		"retention.hours=168":  "did you mean retention.ms, which counts milliseconds?",
		"retention.days=7":     "did you mean retention.ms, which counts milliseconds?",
		"retention.gb=1":       "did you mean retention.bytes, which counts bytes?",
	} {
		key, value, _ := strings.Cut(pair, "=")
		if err := config.ValidateTopic(map[string]string{key: value}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", pair, err, want)
		}
	}
}

func FuzzPlainValue(f *testing.F) {
	for _, seed := range []string{"7d", "1h30m", "1.5 GiB", "-1", "-1d", "99999999999999999999w", "1e9", "0ms", ".5h"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, key := range []string{"retention.ms", "retention.bytes", "log.retention.hours"} {
			got, err := config.PlainValue(key, text)
			if err != nil || got == text {
				continue
			}
			if n, err := strconv.ParseInt(got, 10, 64); err != nil || n < 0 {
				t.Errorf("%s=%q became %q", key, text, got)
			}
		}
	})
}
