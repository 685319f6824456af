package vfs_test

import (
	"errors"
	"path/filepath"
	"syscall"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"holdfast/internal/platform/vfs"
)

func TestOS_FullDeviceIsErrNoSpace(t *testing.T) {
	f, err := vfs.OS{}.OpenFile("/dev/full", vfs.Write)
	if err != nil {
		t.Skipf("NOT SHOWN: no /dev/full here: %v", err)
	}
	defer f.Close()
	_, err = f.WriteAt([]byte("x"), 0)
	if !errors.Is(err, vfs.ErrNoSpace) || !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("error %v, want ErrNoSpace and ENOSPC", err)
	}
}

func TestOS_DirectIsRefusedInWordsWhereItDoesNotExist(t *testing.T) {
	_, err := vfs.OS{}.OpenFile("/proc/self/oom_score_adj", vfs.Write|vfs.Direct)
	if !errors.Is(err, vfs.ErrDirectUnsupported) {
		t.Errorf("error %v, want ErrDirectUnsupported", err)
	}
}

func TestAlignedBlock_StartsAtAMultipleAndHasItsLength(t *testing.T) {
	for _, n := range []int{0, 1, 4095, 4096, 4097, 1 << 20} {
		p := vfs.AlignedBlock(n)
		if len(p) != n || cap(p) < n || cap(p)%vfs.BlockSize != 0 {
			t.Errorf("%d bytes: length %d, capacity %d", n, len(p), cap(p))
		}
		if n > 0 && uintptr(unsafe.Pointer(&p[0]))%vfs.BlockSize != 0 {
			t.Errorf("%d bytes start at %p", n, &p[0])
		}
	}
}

func TestOS_DropsFromThePageCache(t *testing.T) {
	const size = 16 << 20
	f, err := vfs.OS{}.OpenFile(filepath.Join(t.TempDir(), "f"), vfs.Write|vfs.Create)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var where unix.Statfs_t
	if err := unix.Statfs(f.Name(), &where); err != nil || where.Type != unix.EXT4_SUPER_MAGIC && where.Type != unix.XFS_SUPER_MAGIC {
		t.Skipf("NOT SHOWN: the temporary directory is on neither ext4 nor XFS: %v", err)
	}
	if _, err := f.WriteAt(make([]byte, size), 0); err != nil {
		t.Fatal(err)
	}
	if err := f.SyncData(); err != nil {
		t.Fatal(err)
	}
	// Asking starts a read, which a fast disk may have finished by the time of the answer.
	gone := false
	for try := 0; try < 100 && !gone; try++ {
		f.DropCache(0, size/2)
		gone = !f.Cached(size / 4)
	}
	f.DropCache(size/2, 0)
	if kept := f.Cached(size - 1); !gone || !kept {
		t.Errorf("the first half is gone: %v, the second one is kept: %v", gone, kept)
	}
}

func TestCanReserve_OnlyOnKnownFileSystems(t *testing.T) {
	proc, err := vfs.OS{}.OpenFile("/proc/self/status", 0)
	must(t, err)
	defer proc.Close()
	if vfs.CanReserve(proc) {
		t.Error("procfs is said to reserve space")
	}
	f, err := vfs.OS{}.OpenFile(filepath.Join(t.TempDir(), "f"), vfs.Write|vfs.Create)
	must(t, err)
	defer f.Close()
	var where unix.Statfs_t
	if err := unix.Statfs(f.Name(), &where); err != nil || where.Type != unix.EXT4_SUPER_MAGIC && where.Type != unix.XFS_SUPER_MAGIC {
		t.Skipf("NOT SHOWN: the temporary directory is on neither ext4 nor XFS: %v", err)
	}
	var s unix.Stat_t
	must(t, errors.Join(f.Preallocate(0, 1<<20), unix.Stat(f.Name(), &s)))
	if can := vfs.CanReserve(f); !can || s.Size != 0 || s.Blocks*512 < 1<<20 {
		t.Errorf("CanReserve is %t, and reserving 1 MiB gives a size of %d and %d sectors", can, s.Size, s.Blocks)
	}
}
