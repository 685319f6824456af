package cli_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"holdfast/internal/copying/archive"
)

func TestArchive_CatSaysThatAPointHasExpired(t *testing.T) {
	t.Parallel()
	a := startArchived(t)
	old := a.point().Point
	hide(t, a.chunks()[0])
	copied := t.TempDir() // a copy of the store that no cluster maintains
	later := archive.Point{Head: archive.Head{Point: "1-99-0123456789ab", Horizon: 99}}
	content, err := later.Encode()
	points, unfound := filepath.Glob(filepath.Join(a.store, "*", archive.PointsDir))
	if err := errors.Join(err, unfound, os.CopyFS(copied, os.DirFS(a.store))); err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(copied, points[0][len(a.store):], later.Point+".point")
	if err := os.WriteFile(name, content, 0o600); err != nil {
		t.Fatal(err)
	}
	a.store = copied
	a.alone("cat orders --point "+old).want(t, 1, "point "+old+" has expired meanwhile", "Choose a later point")
}
