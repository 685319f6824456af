package vfs

import "testing"

func TestSyncfs_TellsErrorsSince58(t *testing.T) {
	for release, want := range map[string]bool{"6.18.44-fc": true, "5.8.0": true, "5.10.1-amd64": true, "5.7.19": false, "4.19.0": false, "odd": false} {
		if got := tellsErrors(release); got != want {
			t.Errorf("Linux %s: %v", release, got)
		}
	}
}
