package vfs

import (
	"os"
	"slices"
)

// WritePieces writes the pieces one after the other, beginning at off. On Linux that is one system call, so the disk works
// on all pieces of a Direct file at once.
func WritePieces(f File, pieces [][]byte, off int64) error {
	if file := f.OS(); file != nil {
		return writePieces(file, slices.Clone(pieces), off)
	}
	for _, p := range pieces {
		if _, err := f.WriteAt(p, off); err != nil {
			return err
		}
		off += int64(len(p))
	}
	return nil
}

// IsSameFile reports whether two open files are known to be one. A name may have passed to another file between two opens.
func IsSameFile(a, b File) bool {
	if first, second := a.OS(), b.OS(); first != nil && second != nil {
		one, errOne := first.Stat()
		other, errOther := second.Stat()
		return errOne == nil && errOther == nil && os.SameFile(one, other)
	}
	first, _ := a.(*memFile)
	second, _ := b.(*memFile)
	return first != nil && second != nil && first.node == second.node
}
