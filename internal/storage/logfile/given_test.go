package logfile

import (
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/journal"
)

// TestWaivers_Add: what says more stays, parts of one decision become one, and the list is bounded.
func TestWaivers_Add(t *testing.T) {
	at := time.Date(2026, 2, 3, 4, 5, 6, 0, time.UTC)
	text := at.Format(time.RFC3339) + " two disks"
	var all Waivers
	for _, d := range []Waiver{{Lost{20, 30}, ""}, {Lost{20, 30}, text}, {Lost{22, 24}, "two"}, {Lost{5, 6}, "older"}, {Lost{30, 40}, text},
		{Lost{15, 20}, text}} {
		all = all.Add(d)
	}
	want := Waivers{{Lost{5, 6}, "older"}, {Lost{15, 40}, text}}
	if !slices.Equal(all, want) {
		t.Errorf("%+v, want %+v", all, want)
	}
	if cut := all.CutSuffix(18); !slices.Equal(cut, Waivers{{Lost{5, 6}, "older"}, {Lost{15, 18}, text}}) {
		t.Errorf("cut at 18: %+v", cut)
	}
	for n := range 3 * waiversMax {
		all = all.Add(Waiver{Lost{kafka.Offset(100 + 2*n), kafka.Offset(101 + 2*n)}, strings.Repeat("x", 1000)})
	}
	if len(all) != waiversMax || all[len(all)-1].To != 101+2*(3*waiversMax-1) {
		t.Errorf("%d are kept", len(all))
	}
	if n := len(all.encode(journal.Key{})); n > SmallFileMax {
		t.Errorf("%d bytes are not read back", n)
	}
}

// TestWaiver_GivenUp: a gap may have room for a part of the text only, and one of an older
// version has no time.
func TestWaiver_GivenUp(t *testing.T) {
	at := time.Date(2026, 2, 3, 4, 5, 6, 0, time.UTC)
	text := at.Format(time.RFC3339) + " two disks"
	for text, want := range map[string]AcceptedLoss{
		text:               {At: kafka.Timestamp(at.UnixMilli()), Reason: "two disks"},
		text[:len(text)-3]: {At: kafka.Timestamp(at.UnixMilli()), Reason: "two di"},
		text[:12]:          {At: kafka.NoTimestamp},
		"":                 {At: kafka.NoTimestamp},
		"three disks":      {At: kafka.NoTimestamp, Reason: "three disks"},
	} {
		if got := (Waiver{Text: text}).Parse(); got != want {
			t.Errorf("%q: %+v, want %+v", text, got, want)
		}
	}
}
