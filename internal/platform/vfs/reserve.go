package vfs

// CanReserve reports whether a successful Preallocate of f is known to reserve space and to keep the file's size. On ZFS
// the call succeeds and reserves nothing, and on some folders that a Mac shares with a container it lengthens the file.
//
// The type of the file system decides. A trial could miss the longer file, because FUSE may report a cached size.
func CanReserve(f File) bool {
	file := f.OS()
	return file == nil || control(file, "statfs", checkReserves) == nil
}
