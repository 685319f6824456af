package resume_test

import (
	"slices"
	"testing"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/resume"
	"holdfast/internal/protocol/kafka"
)

const none = resume.None

func TestDecide_EachCase(t *testing.T) {
	type facts = resume.Facts
	keep, commit := resume.Keep, resume.Commit
	// The log has the offsets 10 to 20, and the origin's records throughout, unless `change` says otherwise.
	for name, c := range map[string]struct {
		offset, current kafka.Offset
		change          func(*facts)
		action          resume.Action
		to              kafka.Offset
		why             resume.Reason
	}{
		"a plain copy":                  {15, none, nil, commit, 15, ""},
		"a higher offset stays":         {15, 18, nil, keep, 15, ""},
		"unless it may be lowered":      {15, 18, func(f *facts) { f.MayLower = true }, commit, 15, ""},
		"beyond the end":                {25, none, nil, commit, 20, resume.Limited},
		"beyond the shared records":     {25, none, func(f *facts) { f.SharedBelow = 12 }, commit, 12, resume.Diverged},
		"no shared record is left":      {15, none, func(f *facts) { f.SharedBelow = 5 }, commit, 10, resume.Diverged},
		"below the start":               {5, none, nil, commit, 10, resume.Raised},
		"below the start of a standby":  {5, none, func(f *facts) { f.IsStandby = true }, commit, 5, ""},
		"not copied":                    {15, none, func(f *facts) { f.End = none }, keep, none, resume.LeftOut},
		"no offset":                     {none, none, nil, commit, 10, resume.Unstarted},
		"no offset and no records":      {none, none, func(f *facts) { f.End = 10 }, commit, 10, ""},
		"no offset overwrites none":     {none, 18, func(f *facts) { f.MayLower = true }, keep, none, ""},
		"an own offset below the start": {none, 5, func(f *facts) { f.IsStandby = true }, commit, 10, resume.Raised},
		"the start is needed":           {none, none, func(f *facts) { f.Start = none }, resume.Wait, none, ""},
		"it is needed after a rewind":   {15, none, func(f *facts) { f.Start, f.SharedBelow = none, 5 }, resume.Wait, none, ""},
		"it is needed for any commit":   {15, none, func(f *facts) { f.Start = none }, resume.Wait, none, ""},
		"it is needed to keep one":      {15, 18, func(f *facts) { f.Start = none }, resume.Wait, none, ""},
		"unproven, with no start":       {none, 25, func(f *facts) { f.Start, f.IsUnproven = none, true }, keep, none, resume.Unproven},
		"members that are behind":       {15, 12, func(f *facts) { f.HasMembers = true }, resume.Refuse, none, ""},
		"members that are not":          {5, 5, func(f *facts) { f.HasMembers = true }, keep, 5, ""},
		"members without an offset":     {none, none, func(f *facts) { f.HasMembers = true }, keep, none, ""},
		"an unproven offset":            {none, 25, func(f *facts) { f.IsUnproven = true }, keep, none, resume.Unproven},
	} {
		f := facts{Offset: c.offset, Current: c.current, Start: 10, End: 20, SharedBelow: resume.Unbounded}
		if c.change != nil {
			c.change(&f)
		}
		if got, want := resume.Decide(f), (resume.Step{Action: c.action, To: c.to, Why: c.why}); got != want {
			t.Errorf("%s: Decide(%+v) = %+v, want %+v", name, f, got, want)
		}
	}
}

func TestWithMissing_AddsTodaysPartitionsOfConsumerGroups(t *testing.T) {
	got := resume.WithMissing([]mirrorsource.Commit{{Topic: "jobs", Offset: 1, Share: true}, {Topic: "a", Partition: 3, Offset: 7},
		{Topic: "a", Partition: 1, Offset: 5, Metadata: "m"}}, func(string) int { return 2 })
	want := []mirrorsource.Commit{{Topic: "a", Offset: none}, {Topic: "a", Partition: 1, Offset: 5, Metadata: "m"},
		{Topic: "a", Partition: 3, Offset: 7}, {Topic: "jobs", Offset: 1, Share: true}}
	if !slices.Equal(got, want) {
		t.Errorf("WithMissing = %+v, want %+v", got, want)
	}
}
