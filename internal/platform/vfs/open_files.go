package vfs

// OpenFiles is how many files this process may have open; 0: it is not known, or there is
// no limit. The runtime has raised the soft limit to the hard one before.
func OpenFiles(fsys FS) int {
	if l, ok := fsys.(interface{ OpenFiles() int }); ok {
		return l.OpenFiles()
	}
	return 0
}

// FewFiles is a file system for a process with a limit of open files. For tests: it only
// says so.
type FewFiles struct {
	FS
	Most int
}

// OpenFiles is for the function of that name.
func (f FewFiles) OpenFiles() int { return f.Most }
