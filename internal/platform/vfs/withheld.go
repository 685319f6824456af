package vfs

// Withheld is how many bytes of the file system of a path are neither used nor free by FS.Space: they are kept for root. df
// leaves them out when it says how full a disk is. It is 0 where that is not known.
func Withheld(fsys FS, name string) (int64, error) {
	if w, ok := fsys.(interface{ Withheld(string) (int64, error) }); ok {
		return w.Withheld(name)
	}
	return 0, nil
}
