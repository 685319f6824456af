package httpstore

import (
	"io"
	"strings"
	"testing"
	"time"

	"holdfast/internal/platform/env"
)

func TestPausesGrowAndDiffer(t *testing.T) {
	random, pauses := env.SystemRand{}, map[time.Duration]bool{}
	for range 20 {
		pauses[backoff(random, 1)] = true
		if first, last := backoff(random, 1), backoff(random, AttemptsMax); first > pauseFirst || last < pauseMax/2 || last > pauseMax {
			t.Fatalf("the first pause is %v, and the last %v", first, last)
		}
	}
	if len(pauses) == 1 {
		t.Error("every pause is the same")
	}
}

func readOf(out *Part, from, most int64) ([]byte, error) {
	d := Download{from: from, most: most}
	err := d.read(out, func() {})
	return d.content, err
}

func FuzzReadPart(f *testing.F) {
	f.Add("bytes 4-7/10", "4567", uint16(4), uint16(4))
	f.Add("bytes 0-9/10", "0123456789", uint16(12), uint16(1))
	f.Add("bytes -1--1/-1", "", uint16(0), uint16(9))
	good := &Part{ContentRange: new("bytes 4-7/10"), Body: io.NopCloser(strings.NewReader("4567"))}
	if got, err := readOf(good, 4, 4); err != nil || string(got) != "4567" {
		f.Fatalf("a good seed is read as %q: %v", got, err)
	}
	f.Fuzz(func(t *testing.T, contentRange, body string, from, most uint16) {
		out := &Part{ContentRange: &contentRange, Body: io.NopCloser(strings.NewReader(body))}
		got, err := readOf(out, int64(from), int64(most))
		if err == nil && (len(got) > int(most) || !strings.Contains(body, string(got))) {
			t.Errorf("got %q", got)
		}
	})
}

func FuzzErrorDocument(f *testing.F) {
	f.Add("\ufeff <?xml version='1.0'?><Error><Code>InternalError</Code></Error>")
	f.Add("<DeleteResult><Error/></DeleteResult>")
	f.Fuzz(func(t *testing.T, body string) {
		if isErrorDocument([]byte(body)) && !strings.Contains(body, "Error") || isErrorDocument([]byte("<DeleteResult>"+body)) {
			t.Errorf("%q counts as an error", body)
		}
	})
}
