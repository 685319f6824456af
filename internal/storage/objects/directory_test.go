package objects_test

import (
	"io/fs"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
	"holdfast/tests/harness/objectstest"
)

const (
	root  = "/mnt/backups"
	chunk = objectstest.Archive + "/topic/0/1-a"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func mounted(t *testing.T) (*vfs.Mem, objects.Directory) {
	disk := vfs.NewMem(1)
	must(t, disk.MkdirAll(root))
	must(t, disk.SyncDir("/"))
	must(t, disk.SyncDir("/mnt"))
	return disk, objects.Directory{FS: disk, Root: root}
}

func TestDirectory_Conforms(t *testing.T) {
	t.Run("real", func(t *testing.T) { objectstest.Conform(t, objects.Directory{FS: vfs.OS{}, Root: t.TempDir()}, 20) })
	t.Run("memory", func(t *testing.T) {
		_, d := mounted(t)
		objectstest.Conform(t, d, 200)
	})
}

func TestDirectory_PutAndDeleteSurviveCrash(t *testing.T) {
	disk, d := mounted(t)
	objectstest.Begin(t, d)
	objectstest.Put(t, d, chunk, []byte("records"))
	for seed := range uint64(50) {
		objectstest.Has(t, objects.Directory{FS: disk.CrashClone(vfs.CrashOptions{Seed: seed}), Root: root}, chunk, []byte("records"))
	}
	must(t, d.Delete(t.Context(), objectstest.Permit(t), chunk))
	for seed := range uint64(50) {
		_, err := objects.Directory{FS: disk.CrashClone(vfs.CrashOptions{Seed: seed}), Root: root}.Get(t.Context(), chunk, 0, 9)
		objectstest.Fails(t, err, objects.Missing)
	}
}

func TestDirectory_CrashInPutLeavesAllOrNothing(t *testing.T) {
	for step := 0; ; step++ {
		disk, d := mounted(t)
		objectstest.Begin(t, d)
		disk.CrashAfter(step)
		if d.Put(t.Context(), chunk, []byte("records")) == nil {
			return
		}
		d.FS = disk.Crash(uint64(step))
		if got, err := d.Get(t.Context(), chunk, 0, 9); objects.CauseOf(err) != objects.Missing && string(got) != "records" {
			t.Fatalf("after a crash in step %d: got %q and error %v", step, got, err)
		}
		objectstest.Put(t, d, chunk, []byte("records"))
	}
}

func TestDirectory_MissingMount(t *testing.T) {
	for _, gone := range []string{root, root + "/" + objectstest.Archive} { // The mount point is missing, or is empty.
		disk, d := mounted(t)
		objectstest.Begin(t, d)
		objectstest.Put(t, d, chunk, []byte("records"))
		must(t, disk.RemoveAll(gone))
		objectstest.Fails(t, d.Put(t.Context(), chunk, []byte("records")), objects.NoStore)
		_, err := d.Get(t.Context(), chunk, 0, 1)
		objectstest.Fails(t, err, objects.NoStore)
		_, err = d.List(t.Context(), objectstest.Archive+"/points")
		objectstest.Fails(t, err, objects.NoStore)
		objectstest.Fails(t, d.Delete(t.Context(), objectstest.Permit(t), chunk), objects.NoStore)
		if _, err := disk.Stat(gone); err == nil {
			t.Errorf("%s was made beside the mount", gone)
		}
	}
}

func TestDirectory_NeverMakesItsRoot(t *testing.T) {
	d := objects.Directory{FS: vfs.NewMem(1), Root: root}
	objectstest.Fails(t, d.Put(t.Context(), objectstest.Archive+"/"+objects.Marker, []byte("{}")), objects.NoStore)
	_, err := d.List(t.Context(), "")
	objectstest.Fails(t, err, objects.NoStore)
}

func TestDirectory_FullUntilSomethingIsDeleted(t *testing.T) {
	disk, d := mounted(t)
	disk.SetCapacity(1 << 20)
	objectstest.Begin(t, d)
	large := make([]byte, 600<<10)
	objectstest.Put(t, d, chunk, large)
	objectstest.Fails(t, d.Put(t.Context(), chunk+"b", large), objects.Full)
	if left, err := d.List(t.Context(), objectstest.Archive+"/topic/0"); len(left) != 1 {
		t.Errorf("the put that failed has left something: %v, %v", left, err)
	}
	must(t, d.Delete(t.Context(), objectstest.Permit(t), chunk))
	objectstest.Put(t, d, chunk+"b", large)
}

func TestDirectory_FailingDiskIsNoMissingObject(t *testing.T) {
	for cause, fault := range map[objects.Cause]vfs.Fault{objects.Denied: {Err: fs.ErrPermission}, objects.Failed: {}} {
		disk, d := mounted(t)
		objectstest.Begin(t, d)
		disk.Inject(fault)
		objectstest.Fails(t, d.Put(t.Context(), chunk, nil), cause)
		_, err := d.Get(t.Context(), chunk, 0, 1)
		objectstest.Fails(t, err, cause)
	}
}

// lockedFileFS counts directory syncs, and denies Remove and Stat for one file.
type lockedFileFS struct {
	vfs.FS
	locked string
	syncs  int
}

func (s *lockedFileFS) SyncDir(name string) error {
	s.syncs++
	return s.FS.SyncDir(name)
}

func (s *lockedFileFS) Remove(name string) error {
	if name == s.locked {
		return fs.ErrPermission
	}
	return s.FS.Remove(name)
}

func (s *lockedFileFS) Stat(name string) (vfs.Info, error) {
	if name == s.locked {
		return vfs.Info{}, fs.ErrPermission
	}
	return s.FS.Stat(name)
}

func TestDirectory_DeleteAllSyncsOnceAndPassesALockedFile(t *testing.T) {
	disk, d := mounted(t)
	objectstest.Begin(t, d)
	names := []string{chunk, chunk + "b", chunk + "c", chunk + "d"}
	for _, name := range names {
		objectstest.Put(t, d, name, []byte("records"))
	}
	counted := &lockedFileFS{FS: disk, locked: root + "/" + chunk}
	d.FS = counted
	gone, err := d.DeleteAll(t.Context(), objectstest.Permit(t), names)
	if objectstest.Fails(t, err, objects.Denied); gone != 3 || counted.syncs != 1 {
		t.Errorf("%d are gone after %d syncs", gone, counted.syncs)
	}
	for seed := range uint64(20) {
		counted.FS = disk.CrashClone(vfs.CrashOptions{Seed: seed})
		left, err := d.List(t.Context(), objectstest.Archive+"/topic/0")
		if len(left) != 1 || left[0].Size != objects.SizeUnknown {
			t.Fatalf("after a crash it lists %v, with error %v", left, err)
		}
	}
}
