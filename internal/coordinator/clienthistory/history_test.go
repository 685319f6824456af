package clienthistory

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"

	"holdfast/internal/protocol/kafka"
)

func TestGroups_MemoryAndLogLinesAreBounded(t *testing.T) {
	var groups Groups
	long, lines, refusals := strings.Repeat("x", 30_000), 0, int64(0)
	groups.Add("g", Event{Kind: Left})
	for i := range 1000 {
		groups.Add("g", Event{Kind: Refused, Client: Client{ClientID: fmt.Sprint(i, long)}, ClientReason: long})
		a := groups.TakeActivity()
		lines, refusals = lines+len(a.Lines), refusals+a.Refusals
	}
	events := groups.Report("g", 0).Events
	if lines != linesPerMinute || refusals != 1000 || len(events) != 1+refusalsKept || len(events[1].ClientReason) != maxText {
		t.Errorf("%d lines, %d refusals, %d events", lines, refusals, len(events))
	}
	groups.Add("g", Event{Kind: Left, Time: minute})
	if got := groups.TakeActivity().Lines[0].Unlogged; got != 1001-linesPerMinute {
		t.Errorf("%d events are reported as not logged", got)
	}
	for i := range 1000 {
		groups.Add(fmt.Sprint(i, long), Event{Kind: Left})
	}
	if n := len(groups.groups.byName); n*len(long) > maxBytes || len(groups.TakeActivity().Lines) > linesPerCall {
		t.Errorf("%d groups are kept", n)
	}
	if size := reflect.TypeFor[Event]().Size(); size > eventBytes {
		t.Errorf("an event takes %d bytes", size)
	}
}

func TestGroups_Storms(t *testing.T) {
	for name, c := range map[string]struct {
		event   Event
		period  kafka.Timestamp
		isStorm bool
	}{
		"crashes":                  {Event{Kind: SessionTimeout, IsLast: true}, minute, true},
		"the default poll timeout": {Event{Kind: Left, IsLast: true, MaxPollMs: 300_000}, 7 * minute, true},
		"a scheduled job":          {Event{Kind: Left, IsLast: true, MaxPollMs: 300_000}, minute, false},
		"an hourly deployment":     {Event{Kind: Left}, 60 * minute, false},
		"a short burst":            {Event{Kind: SessionTimeout}, 2000, false},
		"a flapping subscription":  {Event{Kind: Resubscribed}, minute, true},
		"probing by Kafka Streams": {Event{Kind: Rejoined}, 10 * minute, false},
	} {
		var groups Groups
		for range 20 {
			c.event.JoinedAt, c.event.Time = c.event.Time+1000, c.event.Time+c.period
			groups.Add("g", c.event)
		}
		if got := groups.Storms(c.event.Time + c.period); len(got) > 0 != c.isStorm {
			t.Errorf("%s: %+v", name, got)
		}
		if got := groups.Storms(c.event.Time + 4*c.period); len(got) > 0 {
			t.Errorf("%s: the storm does not end", name)
		}
	}
}

func TestProducers_OnlyAnOwnerThatReturnsIsAConflict(t *testing.T) {
	for hosts, want := range map[string]int{"aaaa": 0, "abcd": 0, "aba": 1} {
		var producers Producers
		for _, host := range hosts {
			producers.Aborted("id")
			producers.Initialized("id", Client{Host: string(host)}, minute)
		}
		if got := producers.Conflicts(minute); len(got) != want || len(producers.Conflicts(60*minute)) > 0 {
			t.Errorf("%s: %+v", hosts, got)
		}
	}
}

func FuzzClip(f *testing.F) {
	f.Add("x" + strings.Repeat("é", 300))
	f.Add("\x9b\n")
	f.Fuzz(func(t *testing.T, text string) {
		if got := Clip(text); len(got) > maxText || !utf8.ValidString(got) {
			t.Errorf("%q", got)
		}
	})
}
