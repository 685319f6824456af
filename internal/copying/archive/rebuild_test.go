package archive_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/record"
)

const generationTwo = 2 * meta.VersionsPerGeneration

// chunksOf parses chunks in the form "VERSION:FROM-TO". Versions count from the start of generation 2.
func chunksOf(t *testing.T, text string) (all []archive.Entry) {
	for i, field := range strings.Fields(text) {
		var e archive.Entry
		var version int64
		if _, err := fmt.Sscanf(field, "%d:%d-%d", &version, &e.From, &e.To); err != nil {
			t.Fatal(field, err)
		}
		e.Name = archive.Name(generationTwo+version, uint64(i), archive.KindChunk)
		all = append(all, e)
	}
	return all
}

func TestRebuild_ListsOnlyChunksWithTheSameRecords(t *testing.T) {
	for name, x := range map[string]struct {
		brokeAt             int64
		listed, found, want string
	}{
		"all are there":           {0, "", "3:20-30 1:0-10 2:10-20", "1:0-10 2:10-20 3:20-30"},
		"a chunk is lost":         {0, "", "1:0-10 3:20-30", "1:0-10 hole:10-20 3:20-30"},
		"none is left":            {0, "", "", "hole:5-30"},
		"a later version":         {0, "", "1:0-30 6:0-30 6:30-40", "1:0-30"},
		"an earlier claim":        {0, "", "-7:0-20 2:20-30", "hole:5-20 2:20-30"},
		"a repair":                {0, "1:0-10 2:10-20", "4:10-20 3:20-30", "1:0-10 4:10-20 3:20-30"},
		"half of a failed upload": {0, "", "1:0-20 2:20-30 4:15-30", "1:0-20 2:20-30"},
		"after a recovery":        {3, "", "1:0-10 2:10-20 3:0-20 4:20-30", "3:0-20 4:20-30"},
		"only older records":      {3, "", "1:0-10 2:10-20 4:20-30", "hole:5-20 4:20-30"},
		"the old leader's upload": {3, "", "3:10-20 4:20-30", "hole:5-20 4:20-30"},
		"the same, at the end":    {3, "", "3:0-20 3:20-30", "hole:5-30"},
		"a point has listed it":   {3, "3:0-10", "5:20-30", "3:0-10 hole:10-20 5:20-30"},
	} {
		lost := archive.LostList{From: 5, To: 30, Version: generationTwo + 5}
		if x.brokeAt > 0 {
			lost.Break = generationTwo + x.brokeAt
		}
		var got []string
		for _, e := range lost.Rebuild(chunksOf(t, x.listed), chunksOf(t, x.found)) {
			version := fmt.Sprint(e.Version() - generationTwo)
			if e.IsHole() {
				version = "hole"
			}
			got = append(got, fmt.Sprintf("%s:%d-%d", version, e.From, e.To))
		}
		if strings.Join(got, " ") != x.want {
			t.Errorf("%s: got %v, want %s", name, got, x.want)
		}
	}
}

// The blocks of a footer that is found without an entry fill the object.
func FuzzFindFooter(f *testing.F) {
	const size = record.HeaderSize
	chunk, want := archive.Seal(make([]byte, 2*size), []archive.Block{{From: 5, Size: size}, {From: 7, Position: size, Size: size}}, 9)
	if e, _, err := archive.FindFooter(chunk, len(chunk)); err != nil || e.Object != want.Object || e.From != 5 || e.Blocks != 2 {
		f.Fatal(e, err)
	}
	f.Add(chunk, len(chunk))
	f.Add(chunk[len(chunk)-9:], len(chunk))
	f.Add(chunk[:3], 3)
	f.Fuzz(func(t *testing.T, tail []byte, size int) {
		if e, blocks, err := archive.FindFooter(tail, size); err == nil {
			if last := blocks[len(blocks)-1]; last.Position+last.Size+archive.FooterBytes(e.Blocks) != size || e.From < 0 {
				t.Fatalf("%+v do not fill %+v", blocks, e)
			}
		}
	})
}

func TestRebuild_KeepsTheEvictedChunksFromBeforeARecovery(t *testing.T) {
	old := &meta.Manifest{Version: generationTwo + 2, State: meta.Following, End: 20, Size: 1, OldestAge: 1}
	task := archive.NextTask(old, archive.LogState{Stable: 15, End: 15, LocalStart: 10, Evictable: 10}, archive.UploadTarget{}, true, 1)
	m := task.Manifest(old.ID, old.Version+1, old, 1)
	lost := archive.LostList{To: 30, Version: m.Version + 1, Break: m.Break, Kept: m.Kept}
	got := lost.Rebuild(nil, chunksOf(t, "1:0-10 2:10-20 4:20-30"))
	if len(got) != 3 || got[0].Version() != generationTwo+1 || !got[1].IsHole() {
		t.Errorf("after %+v: got %+v", m, got)
	}
}
