package vfs

// Withheld returns how many bytes the file system that holds the path reserves for root, or 0 if that is unknown.
// These bytes are unused, but FS.Space does not count them as free, and df excludes them from its usage percentage.
func Withheld(fsys FS, name string) (int64, error) {
	if w, ok := fsys.(interface{ Withheld(string) (int64, error) }); ok {
		return w.Withheld(name)
	}
	return 0, nil
}
