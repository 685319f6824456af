package vfs_test

import (
	"testing"

	"holdfast/internal/platform/vfs"
)

// TestIgnoresCase: a file system is asked what it does, and another file that has the
// name in capitals does not deceive.
func TestIgnoresCase(t *testing.T) {
	m := vfs.NewMem(1)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(m.MkdirAll("data/quorum"))
	for _, c := range []struct {
		name string
		fs   vfs.FS
		want bool
	}{{"tells", m, false}, {"ignores", vfs.CaseBlind{FS: m}, true}} {
		got, err := vfs.IgnoresCase(c.fs, "data", "quorum")
		if err != nil || got != c.want {
			t.Errorf("%s: %v %v", c.name, got, err)
		}
	}
	must(m.MkdirAll("data/QUORUM"))
	if got, err := vfs.IgnoresCase(m, "data", "quorum"); got || err != nil {
		t.Errorf("beside another one: %v %v", got, err)
	}
}
