package command

import (
	"strconv"
	"testing"
)

// An accepted rate is never negative, and a nonzero number is never parsed as 0, which means unlimited.
func FuzzParseRate(f *testing.F) {
	for _, seed := range []string{"50MiB", "1.5 GiB/s", "none", "0", "0.5", "-1", "NaN", "Inf", "1e30", ""} {
		f.Add(seed)
	}
	if got, err := ParseRate("50MiB"); err != nil || got != 50<<20 {
		f.Fatalf("a good seed is read as %+v: %v", got, err)
	}
	f.Fuzz(func(t *testing.T, text string) {
		rate, err := ParseRate(text)
		plain, notPlain := strconv.ParseFloat(text, 64)
		if err == nil && (rate < 0 || rate == 0 && notPlain == nil && plain != 0) {
			t.Errorf("%q is %d", text, rate)
		}
	})
}
