package archive_test

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
)

func TestCover_Of(t *testing.T) {
	// The restore point needs offsets [20, 200), noted when manifest version 5 had [10, 100). Version 6 has [10,
	// 200).
	type view struct {
		archive.Coverage
		m      *meta.Manifest
		lostAt kafka.LeaderEpoch
	}
	for _, c := range []struct {
		name     string
		change   func(*view)
		from, to kafka.Offset
		lacks    string
		isFinal  bool
	}{
		{"complete", func(*view) {}, 20, 200, "", false},
		{"it has more", func(x *view) { x.m.End = 250 }, 20, 250, "", false},
		{"behind", func(x *view) { x.m.End = 199 }, 20, 199, "offsets 199 to 199 are not uploaded", false},
		{"no manifest", func(x *view) { x.m, x.Before = nil, nil }, 20, 20, "offsets 20 to 199 are not uploaded", false},
		{"no manifest, and no records", func(x *view) { x.m, x.Before, x.Start = nil, nil, 200 }, 200, 200, "", false},
		{"all is deleted", func(x *view) { x.m, x.Start = x.Before, 200 }, 200, 200, "", false},
		{"no leader", func(x *view) { x.End = nil }, 20, 200, "no leader", false},
		{"no start was told", func(x *view) { x.Start = 0 }, 10, 200, "", false},
		{"retention was faster", func(x *view) { x.m.Start = 21 }, 21, 200, "offsets 20 to 20 were deleted", true},
		{"recovered during the point", func(x *view) { x.lostAt = 4 }, 20, 200, "lost records", true},
		{"recovered before the point", func(x *view) { x.lostAt = 3 }, 20, 200, "", false},
		{"begun anew during the point", func(x *view) { x.m.Break = 6 }, 10, 200, "lost records", true},
		{"another history", func(x *view) { x.End.Matches = false }, 20, 200, "anew", false},
		{"another history, and no records", func(x *view) { x.End.Matches, x.Start = false, 200 }, 200, 200, "anew", false},
		{"uploaded anew", func(x *view) { x.End.Matches, x.m.Break, x.m.Start = false, 6, 20 }, 20, 200, "", false},
		{"uploaded anew, from below the old start",
			func(x *view) { x.End.Matches, x.m.Break, x.m.Start, x.Start = false, 6, 0, 0 }, 0, 200, "", false},
		{"damaged", func(x *view) { x.m.State = meta.Damaged }, 20, 200, "anew", false},
		{"excluded meanwhile", func(x *view) { *x.m = meta.Manifest{Version: 6, State: meta.Excluded} }, 20, 20, "anew", false},
	} {
		x := view{m: &meta.Manifest{Version: 6, Size: 99, State: meta.Following, Start: 10, End: 200}}
		x.Coverage = archive.Coverage{Before: newLeader().m, Start: 20,
			End: &archive.LeaderOffsets{Epoch: 3, High: 200, Matches: true, Version: 5}}
		c.change(&x)
		p, isFinal := x.Evaluate(x.m, x.lostAt)
		if p.From != c.from || p.To != c.to || isFinal != c.isFinal ||
			!strings.Contains(p.Lacks, c.lacks) || c.lacks == "" && p.Lacks != "" {
			t.Errorf("%s: [%d, %d), %q, final: %t", c.name, p.From, p.To, p.Lacks, isFinal)
		}
		if x.m != nil && (p.Version != x.m.Version || p.Manifest != archive.ObjectOf(x.m)) {
			t.Errorf("%s: a sweep would go by %+v", c.name, p)
		}
	}
}
