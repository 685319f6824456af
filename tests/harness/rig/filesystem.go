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
	"ext4": {"-q", "-m", "0", "-O", "has_journal", "-E", "nodiscard,lazy_itable_init=0,lazy_journal_init=0"},
	"xfs":  {"-q", "-K"},
}

// FileSystem is a newly formatted file system on a loop device, whose image is a file on the machine's own disk.
type FileSystem struct{ dir string }

// MountFileSystem creates and mounts a file system of `mib` MiB. `kind` is "ext4", which has a journal, or "xfs".
func MountFileSystem(kind string, mib int) (*FileSystem, error) {
	if err := checkFileSystem(kind, mib); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", fmt.Sprintf("%s%d-", diskPrefix, os.Getpid()))
	if err != nil {
		return nil, err
	}
	fs := &FileSystem{dir: dir}
	if err := fs.format(kind, mib); err != nil {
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

func (fs *FileSystem) format(kind string, mib int) error {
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
	if err := run("mkfs."+kind, slices.Concat(mkfsArgs[kind], []string{device})...); err != nil {
		return err
	}
	return run("mount", "-t", kind, device, fs.Path())
}

// Path returns the mount point.
func (fs *FileSystem) Path() string { return filepath.Join(fs.dir, "mnt") }

// Remove unmounts the file system and deletes its image. No process may have a file open on it.
func (fs *FileSystem) Remove() error { return removeDisk(fs.dir) }
