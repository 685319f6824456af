package datadir

import (
	"errors"
	"testing"

	"holdfast/internal/platform/vfs"
)

// TestOpenLog_WhatIsThereGoesOn: a directory that was served by a program without a bound on
// open logs is served further. New logs leave more room for clients.
func TestOpenLog_WhatIsThereGoesOn(t *testing.T) {
	f := newFixture(t)
	list := newLogs(460)
	if made := f.d.CreateLogs(list[:459]); len(made) != 459 {
		t.Fatalf("%d logs are made", len(made))
	}
	f.must(f.d.Close())
	f.o.Env.FS = vfs.FewFiles{FS: f.o.Env.FS, Most: 600} // a quarter is for clients
	d, err := Open(f.o)
	f.must(err)
	defer func() { _ = d.Close() }()
	for i, n := range list {
		_, _, err := d.OpenLog(n.Topic, n.ID, n.Config)
		if isNew := i == 459; isNew != errors.Is(err, ErrTooManyLogs) || !isNew && err != nil {
			t.Fatalf("log %d: %v", i, err)
		}
	}
}
