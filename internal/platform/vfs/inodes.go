package vfs

// Inodes returns how many more files the file system that holds the path can have, and how many it can have in all.
// Both are 0 if that is unknown, or if there is no fixed limit, as on Btrfs.
func Inodes(fsys FS, name string) (free, total uint64) {
	if counter, ok := fsys.(interface{ Inodes(string) (uint64, uint64) }); ok {
		return counter.Inodes(name)
	}
	return 0, 0
}
