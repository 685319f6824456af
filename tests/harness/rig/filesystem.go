package rig

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// mkfsArgs holds the arguments of mkfs for each supported file system. They leave no initialization to the
// background, where it would disturb a measurement, and discard no blocks of the image.
var mkfsArgs = map[string][]string{
	"ext4": {"-q", "-F", "-m", "0", "-O", "has_journal", "-E", "nodiscard,lazy_itable_init=0,lazy_journal_init=0"},
	"xfs":  {"-q", "-f", "-K"},
}

// FileSystem is a newly formatted file system on a loop device, whose image is a file on the machine's own disk.
type FileSystem struct{ dir, kind, device string }

// MountFileSystem creates and mounts a file system of `mib` MiB. `kind` is "ext4", which has a journal, or "xfs".
func MountFileSystem(kind string, mib int) (*FileSystem, error) {
	if err := checkFileSystem(kind, mib); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", fmt.Sprintf("%s%d-", diskPrefix, os.Getpid()))
	if err != nil {
		return nil, err
	}
	fs := &FileSystem{dir: dir, kind: kind}
	if err := fs.create(mib); err != nil {
		return nil, errors.Join(err, fs.Remove())
	}
	return fs, nil
}

// checkFileSystem returns the reason why this machine cannot provide the file system, or nil.
func checkFileSystem(kind string, mib int) error {
	if mkfsArgs[kind] == nil {
		return fmt.Errorf("the file system %q is not supported: choose ext4 or xfs", kind)
	}
	if os.Geteuid() != 0 {
		return errors.New("mounting a file system needs root")
	}
	if _, err := exec.LookPath("mkfs." + kind); err != nil {
		return fmt.Errorf("mkfs.%s is not installed: install e2fsprogs for ext4, or xfsprogs for XFS", kind)
	}
	known, err := os.ReadFile("/proc/filesystems")
	if err != nil {
		return err
	}
	if !slices.Contains(strings.Fields(string(known)), kind) {
		return fmt.Errorf("the kernel does not support %s: try `modprobe %s`", kind, kind)
	}
	var disk unix.Statfs_t
	if err := unix.Statfs(os.TempDir(), &disk); err != nil {
		return err
	}
	if free := disk.Bavail * uint64(disk.Bsize) >> 20; free < uint64(mib) {
		return fmt.Errorf("%s has %d MiB free, but the image needs %d MiB: set TMPDIR to a larger disk", os.TempDir(), free, mib)
	}
	return nil
}

func (fs *FileSystem) create(mib int) error {
	image := filepath.Join(fs.dir, "image")
	if err := errors.Join(os.Mkdir(fs.Path(), 0o755), os.WriteFile(image, nil, 0o600)); err != nil {
		return err
	}
	// The image is written in full. Otherwise each flush would also pay for allocating blocks in the outer file system.
	err := run("dd", "if=/dev/zero", "of="+image, "bs=8M", fmt.Sprintf("count=%dM", mib), "iflag=count_bytes", "oflag=direct", "conv=fsync")
	if err != nil {
		return err
	}
	// Without direct I/O, every byte would be cached twice, and a flush would write back the second copy.
	out, err := exec.Command("losetup", "--find", "--show", "--direct-io=on", image).CombinedOutput()
	if err != nil {
		return fmt.Errorf("attach a loop device with direct I/O: %w: %s", err, out)
	}
	device := strings.TrimSpace(string(out))
	if direct, _ := os.ReadFile(filepath.Join("/sys/block", filepath.Base(device), "loop/dio")); string(direct) != "1\n" {
		return fmt.Errorf("%s does not use direct I/O on %s: set TMPDIR to a disk that supports direct I/O", device, image)
	}
	fs.device = device
	return fs.formatAndMount()
}

func (fs *FileSystem) formatAndMount() error {
	if err := run("mkfs."+fs.kind, slices.Concat(mkfsArgs[fs.kind], []string{fs.device})...); err != nil {
		return err
	}
	return fs.mount()
}

func (fs *FileSystem) mount() error { return run("mount", "-t", fs.kind, fs.device, fs.Path()) }

// unmount also recreates the mount point. That releases the copies of the mount in mount namespaces that were created
// meanwhile, which would keep the file system in use.
func (fs *FileSystem) unmount() error {
	if err := unmount(fs.Path()); err != nil {
		return err
	}
	return errors.Join(os.Remove(fs.Path()), os.Mkdir(fs.Path(), 0o755))
}

// CutPower drops the data that has not reached the device. Every write and sync then fails, until Remount or Erase.
func (fs *FileSystem) CutPower() error { return shutDown(fs.Path()) }

// Remount mounts the file system again, which replays its journal. No process may have a file open on it.
func (fs *FileSystem) Remount() error {
	if err := fs.unmount(); err != nil {
		return err
	}
	return fs.mount()
}

// Erase replaces the file system with an empty one. No process may have a file open on it.
func (fs *FileSystem) Erase() error {
	if err := fs.unmount(); err != nil {
		return err
	}
	return fs.formatAndMount()
}

// Fill allocates all free space to one file, which Free deletes.
func (fs *FileSystem) Fill() error {
	f, err := os.Create(fs.fillerPath())
	if err != nil {
		return err
	}
	defer f.Close()
	for size, step := int64(0), int64(64<<20); step >= 4096; {
		switch err := unix.Fallocate(int(f.Fd()), 0, size, step); {
		case err == nil:
			size += step
		case errors.Is(err, unix.ENOSPC):
			step /= 2
		case !errors.Is(err, unix.EINTR):
			return fmt.Errorf("fill %s: %w", fs.Path(), err)
		}
	}
	return nil
}

// Free releases the space that Fill has taken.
func (fs *FileSystem) Free() error { return os.Remove(fs.fillerPath()) }

func (fs *FileSystem) fillerPath() string { return filepath.Join(fs.Path(), "filler") }

// Path returns the mount point.
func (fs *FileSystem) Path() string { return filepath.Join(fs.dir, "mnt") }

// Remove unmounts the file system and deletes its image. No process may have a file open on it.
func (fs *FileSystem) Remove() error { return removeDisk(fs.dir) }
