package backups_test

import (
	"path"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// syncStore makes `dir` a copy of the store, as `rclone sync` does.
func syncStore(v fixture.ArchiveCluster, dir string) {
	v.Must(v.Store.RemoveAll(dir))
	for _, name := range v.Stored("") {
		content, err := vfs.ReadFile(v.Store, name, 1<<20)
		v.Must(err)
		target := dir + strings.TrimPrefix(name, fixture.StoreDir)
		v.Must(v.Store.MkdirAll(path.Dir(target)))
		v.Must(vfs.WriteFile(v.Store, target, content))
	}
}

// These are the steps of "Changing the store" in docs/reference/tiering.md, from the last copy on.
func TestTiering_TheRecipeForChangingTheStore(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v, want := startWithEvictedChunks(t)
		setForAll(v, "deletion.paused", "true")
		v.StopAll()
		syncStore(v, "/new")
		v.Must(v.Store.RemoveAll(fixture.StoreDir)) // Nothing may depend on the old store.
		v.Brokers[0].Settings = brokertest.Settings("archive.url", "/new")
		v.StartAll()
		v.Call(archivecall.Call{Kind: archivecall.Check})
		setForAll(v, "deletion.paused", "false")
		if damage, got := damageOf(v, v.VerifiedPoint()), v.Records("orders"); len(damage) > 0 || !slices.Equal(got, want) {
			t.Errorf("the new store has the damage %v, and a consumer gets %q", damage, got)
		}
		wantUploadsToGoOn(v)
		evictAll(v, "orders")
	})
}
