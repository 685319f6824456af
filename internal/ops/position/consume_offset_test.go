package position

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

var testNow = time.Date(2026, time.December, 30, 0, 0, 0, 0, time.UTC)

func TestParseOffsets_SaysWhatToWrite(t *testing.T) {
	for text, want := range map[string]string{
		"-7d": "write @-7d", "7d": "write @-7d", "-7d:end": "write @-7d:end", "2026-01-31T12:00:00Z": "write @2026-01-31T12:00:00Z",
		"5:now": `"now" is not an offset`, "@-7d:today": `"today" is not a time`, "x": "FROM:TO",
	} {
		if _, err := ParseOffsets(text, testNow); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

func TestParseOffsets_RangeEndsNow(t *testing.T) {
	if r, err := ParseOffsets("@-7d:now", testNow); err != nil || !r.To.Time().Equal(testNow) {
		t.Errorf("got %v, %v", r, err)
	}
}

func TestParseTarget_OffersNoRange(t *testing.T) {
	for text, want := range map[string]string{
		"-2d": "write @-2d", "x": "-N or @TIME", "-2d:end": "-N or @TIME", "s@1": "-N or @TIME", "1:2": "not a range",
	} {
		if _, err := ParseTarget(text, testNow); !strings.HasSuffix(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}
