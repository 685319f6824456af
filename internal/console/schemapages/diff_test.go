package schemapages

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
)

func without(c change, lines []line) (texts []string) {
	for _, l := range lines {
		if l.Change != c {
			texts = append(texts, l.Text)
		}
	}
	return texts
}

func TestDiff_HoldsBothTexts_AndMarksNoMoreThanWasEdited(t *testing.T) {
	draw := rand.New(rand.NewPCG(1, 2))
	for _, size := range append(draw.Perm(100), 10_000) { // the last size exceeds cellsMax
		var edits []line
		for range size {
			edits = append(edits, line{[]change{kept, kept, added, removed}[draw.IntN(4)], strconv.Itoa(draw.IntN(5))})
		}
		old, now := without(added, edits), without(removed, edits)
		got := diff(old, now)
		if !slices.Equal(without(added, got), old) || !slices.Equal(without(removed, got), now) || size < 100 && len(got) > size ||
			!slices.Equal(without(kept, got), slices.DeleteFunc(without(kept, fold(got)), func(s string) bool { return s == "…" })) {
			t.Fatalf("%v became %v", edits, got)
		}
	}
}
