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
		commits bool // whether each member commits progress
		isStorm bool
	}{
		"crashes":                  {Event{Kind: SessionTimeout, IsLast: true}, minute, false, true},
		"a job that just exits":    {Event{Kind: SessionTimeout, IsLast: true}, minute, true, false},
		"a stated poll timeout":    {Event{Kind: Left, IsLast: true, ClientReason: "poll timeout has expired"}, 7 * minute, true, true},
		"a sensor":                 {Event{Kind: Left, IsLast: true, MaxPollMs: 300_000}, 7 * minute, true, false},
		"a silent poll timeout":    {Event{Kind: Left, IsLast: true, MaxPollMs: 300_000}, 7 * minute, false, true},
		"one of several sensors":   {Event{Kind: Left, MaxPollMs: 300_000}, 7 * minute, true, false},
		"one member keeps failing": {Event{Kind: Left}, minute, false, true},
		"a job that finds nothing": {Event{Kind: Left, IsLast: true, MaxPollMs: 300_000}, minute, false, false},
		"an hourly deployment":     {Event{Kind: Left}, 60 * minute, false, false},
		"a short burst":            {Event{Kind: SessionTimeout}, 2000, false, false},
		"a flapping subscription":  {Event{Kind: Resubscribed}, minute, false, true},
		"probing by Kafka Streams": {Event{Kind: Rejoined}, 10 * minute, false, false},
	} {
		var groups Groups
		for i := range 20 {
			c.event.JoinedAt, c.event.Time = c.event.Time+1000, c.event.Time+c.period
			c.event.Member = fmt.Sprint("member-", i)
			if c.event.IsDeparture() {
				groups.Add("g", Event{Kind: Joined, Time: c.event.JoinedAt, Client: c.event.Client})
			}
			if c.commits {
				groups.AddProgress("g", c.event.Member)
			}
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

// A sensor that has found nothing in its last runs is in no storm because a record has arrived since.
func TestStorm_IgnoresRecordsThatTheLastMemberCouldNotSee(t *testing.T) {
	var groups Groups
	for run := range kafka.Timestamp(6) {
		joined := 1 + run*10*minute
		groups.Add("g", Event{Kind: Joined, Time: joined})
		groups.Add("g", Event{Kind: Left, IsLast: true, MaxPollMs: 300_000, JoinedAt: joined, Time: joined + 6*minute})
	}
	s := groups.Storms(59 * minute)[0]
	s.Offsets = map[kafka.TopicIDPartition]kafka.Offset{{}: 10}
	for age, want := range map[kafka.Timestamp]bool{2 * minute: false, 10 * minute: true} {
		ends := func(kafka.TopicIDPartition, kafka.Offset) []EarlierEnd {
			return []EarlierEnd{{AgeMs: int64(age), End: 50}}
		}
		if got := s.DelaysRecords(ends); got != want {
			t.Errorf("records that are %d ms old: DelaysRecords = %t, want %t", age, got, want)
		}
	}
}

func TestStorm_DelaysRecordsOnlyIfSomeHaveWaited(t *testing.T) {
	for name, c := range map[string]struct {
		ends                []EarlierEnd
		isPollTimeout, want bool
	}{
		"an idle topic":         {ends: []EarlierEnd{{AgeMs: 600_000, End: 10}}},
		"a transaction marker":  {ends: []EarlierEnd{{AgeMs: 600_000, End: 11}}},
		"new records":           {ends: []EarlierEnd{{AgeMs: 70_000, End: 10}, {AgeMs: 10_000, End: 50}}},
		"no samples":            {},
		"old records":           {ends: []EarlierEnd{{AgeMs: 70_000, End: 50}}, want: true},
		"a stated poll timeout": {isPollTimeout: true, want: true},
	} {
		s := Storm{IsPollTimeout: c.isPollTimeout, WaitMs: 60_000, Offsets: map[kafka.TopicIDPartition]kafka.Offset{{}: 10}}
		got := s.DelaysRecords(func(kafka.TopicIDPartition, kafka.Offset) []EarlierEnd { return c.ends })
		if got != c.want {
			t.Errorf("%s: DelaysRecords = %t, want %t", name, got, c.want)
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
