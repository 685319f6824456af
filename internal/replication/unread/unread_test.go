package unread_test

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/unread"
)

// recovered starts at 1. Epoch 0 was cut to 3 by a forced recovery, and epoch 1 has grown to 5.
type recovered struct{}

func (recovered) Start() kafka.Offset { return 1 }

func (recovered) EndOf(epoch kafka.LeaderEpoch) kafka.Offset {
	return map[kafka.LeaderEpoch]kafka.Offset{-1: 5, 0: 3, 1: 5, 2: kafka.NoOffset}[epoch]
}

// Every pair of positions: nothing is released that one of the groups may not have read, and nothing is held without a reason.
func TestLeast_ReleasesWhatEveryGroupHasRead(t *testing.T) {
	all := []unread.GroupOffset{{Status: unread.NoResponse, Offset: 5}, {Status: unread.NoGroup, Offset: 5},
		{Status: unread.NoOffset, Offset: 5}}
	for offset := range kafka.Offset(7) {
		for epoch := kafka.NoLeaderEpoch; epoch <= 2; epoch++ {
			all = append(all, unread.GroupOffset{Status: unread.Committed, Offset: offset, Epoch: epoch})
		}
	}
	read := func(p unread.GroupOffset) kafka.Offset { // of this log
		givenUp := p.Epoch == 0 && p.Offset > 3 || p.Epoch == 2 || p.Offset > 5
		if p.Status != unread.Committed || givenUp {
			return 0
		}
		return p.Offset
	}
	for _, a := range all {
		for _, b := range all {
			a.Group, b.Group = "a", "b"
			least := unread.Slowest([]unread.GroupOffset{a, b}, recovered{})
			if max(1, least.Offset) != max(1, min(read(a), read(b))) { // below the start nothing is left to release
				t.Errorf("%+v and %+v release %+v", a, b, least)
			}
		}
	}
}

func TestFill_RefusesAtTheLimitAndReopensBelowIt(t *testing.T) {
	fill := unread.HasRoom
	for _, x := range []struct {
		free int64
		want unread.Fill
	}{{101, unread.HasRoom}, {100, unread.OverLimit}, {120, unread.OverLimit}, {121, unread.HasRoom}, {110, unread.HasRoom},
		{39, unread.NearlyFull}, {44, unread.NearlyFull}, {45, unread.OverLimit}, {40, unread.OverLimit}} {
		if fill = fill.Next(unread.Disk{Free: x.free, Total: 1000, Reserve: 20, Percent: 90}); fill != x.want {
			t.Fatalf("with %d free it is %d, want %d", x.free, fill, x.want)
		}
	}
	if unread.HasRoom.Refuses(true) || unread.OverLimit.Refuses(false) || !unread.OverLimit.Refuses(true) || !unread.NearlyFull.Refuses(false) {
		t.Error("a crowded disk refuses for overdue partitions, and a cramped one for all")
	}
}

func TestTrend_TellsTheTimeThatIsLeft(t *testing.T) {
	var trend unread.Trend
	began := time.Unix(1_800_000_000, 0)
	for i, x := range []struct {
		free int64
		want time.Duration
	}{{700, 0}, {600, 5 * time.Hour}, {500, 4 * time.Hour}, {300, time.Hour}, {900, 0}, {900, 0}} {
		left := trend.TimeLeft(began.Add(time.Duration(i)*time.Hour), unread.Disk{Free: x.free, Total: 1000, Reserve: 10, Percent: 90})
		if left != x.want {
			t.Errorf("hour %d: %v left, want %v", i, left, x.want)
		}
	}
}

func TestTally_NamesGroupBytesAgeAndTime(t *testing.T) {
	var tally unread.Tally
	for hours := range time.Duration(2) {
		tally.AddOverdue("orders", unread.GroupOffset{Group: "billing", Status: unread.Committed}, 3<<29, (70+hours)*time.Hour)
	}
	r := tally.Report(5 * time.Hour)
	for _, want := range []string{"3.0 GiB", "2 partition(s)", "2 days", `"billing"`, "about 5 h"} {
		if text := r.Waits[0].Text(r.Left); !strings.Contains(text, want) {
			t.Errorf("%q lacks %q", text, want)
		}
	}
}
