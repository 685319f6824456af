package units

import (
	"testing"
	"time"
)

func TestParseDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{"0": 0, "7d": 168 * time.Hour, "-1w 1d": -192 * time.Hour, ".5d": 12 * time.Hour,
		"1.d": 24 * time.Hour, "+1h": time.Hour, "2min": 2 * time.Minute, "5µs": 5000} {
		if got, err := ParseDuration(text); got != want || err != nil {
			t.Errorf("%q is %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "-", "7", "1M", "1d-1h", "--1d", "1h30", "1KiB", "99999w"} {
		if got, err := ParseDuration(text); err == nil {
			t.Errorf("%q is %v; want an error", text, got)
		}
	}
}

func TestParseRate(t *testing.T) {
	for text, want := range map[string]float64{"0.5": 0.5, "1e3KiB": 1024e3, "10MB/s": 1e7, "1.5  KiB": 1536, "1M": 0, "": 0, "1d": 0} {
		if got, ok := ParseRate(text); got != want || ok != (want != 0) {
			t.Errorf("%q is %v, %t; want %v", text, got, ok, want)
		}
	}
}

// A duration never overflows into the other sign, which would turn a time before now into a later one.
func FuzzParseDuration(f *testing.F) {
	for _, seed := range []string{"7d", "-15250w", "-15251w", "1h 30min", ".5d", "1.d", "99999999999999999999w"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if d, err := ParseDuration(text); err == nil && d != 0 && (d < 0) != (text[0] == '-') {
			t.Errorf("%q is %v", text, d)
		}
	})
}
