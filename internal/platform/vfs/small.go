package vfs

// SmallReader is an FS around another one, to which it passes ReadSmall on.
type SmallReader interface {
	ReadSmall(name string, maxBytes int64) ([]byte, error)
}

// ReadSmall is ReadFile for a file that as a rule has a few bytes, and is one of thousands. Where
// it can, it needs half of the system calls, and leaves the file's time of access alone, which
// the disk would have to note.
func ReadSmall(fsys FS, name string, maxBytes int64) ([]byte, error) {
	if wrapper, ok := fsys.(SmallReader); ok {
		return wrapper.ReadSmall(name, maxBytes)
	}
	if _, direct := fsys.(OS); direct {
		if content, ok := readSmall(name); ok && int64(len(content)) <= maxBytes {
			return content, nil
		}
	}
	return ReadFile(fsys, name, maxBytes) // it also says what is wrong
}
