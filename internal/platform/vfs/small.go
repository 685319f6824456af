package vfs

// SmallReader is implemented by an FS that wraps another FS, so that ReadSmall can be forwarded to the wrapped FS.
type SmallReader interface {
	ReadSmall(name string, maxBytes int64) ([]byte, error)
}

// ReadSmall is like ReadFile, but is optimised for reading thousands of tiny files. Where possible, it uses half as
// many system calls and does not update the access time, which would cost a disk write.
func ReadSmall(fsys FS, name string, maxBytes int64) ([]byte, error) {
	if wrapper, ok := fsys.(SmallReader); ok {
		return wrapper.ReadSmall(name, maxBytes)
	}
	if _, direct := fsys.(OS); direct {
		if content, ok := readSmall(name); ok && int64(len(content)) <= maxBytes {
			return content, nil
		}
	}
	return ReadFile(fsys, name, maxBytes) // The slow path also reports the error, if there is one.
}
