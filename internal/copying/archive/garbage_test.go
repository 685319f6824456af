package archive_test

import (
	"slices"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
)

// Deletion rules that involve two clusters are covered by the model test in package archivestore.

func TestGarbage(t *testing.T) {
	const first = 2*meta.VersionsPerGeneration + 1
	name := func(version int64) string { return archive.Name(version, 1, archive.KindChunk) }
	names := []string{name(first - 2), name(first), name(first+1) + ".tmp", name(first + 2), name(first + 3), "notes.txt"}
	for _, c := range []struct {
		name             string
		horizon, version int64
		want             []string
	}{
		{"up to the oldest manifest", 1, first + 2, []string{names[0], names[2], names[3]}},
		{"the oldest point has no manifest", 1, 0, names[:1]},
		{"points of an earlier generation are kept", 0, 0, nil},
	} {
		got := archive.Garbage(names, &meta.Archive{Generation: 2, Horizon: c.horizon}, c.version, map[string]bool{names[1]: true})
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestRoll(t *testing.T) {
	roll := archive.InventoryOf([]string{"2-10-00000000000a.point", "2-9-00000000000b.point", "1-30-00000000000c.point",
		"2-0-00000000000d.claim",
		"1-0-00000000000e.conflict", "2-11-00000000000f.point.tmp", "3-1-f.point", "notes"})
	if len(roll.Points) != 3 || roll.Generation() != 2 || roll.HasConflict() {
		t.Fatalf("got %+v", roll)
	}
	for horizon, want := range map[int64]int{0: 0, 1: 1, 9: 1, 10: 2} {
		if got := roll.Expired(&meta.Archive{Generation: 2, Horizon: horizon}); len(got) != want {
			t.Errorf("horizon %d: %v have expired", horizon, got)
		}
	}
}
