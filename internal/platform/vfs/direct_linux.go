package vfs

import (
	"io"
	"os"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

const hugePageBytes = 2 << 20

// DirectMemory returns n bytes for large writes to Direct files, or nil if there is no memory. They are in huge pages where
// the system allows that, because a disk request can hold only a limited number of pages. They lie outside Go's heap, take
// no memory until they are used, and are valid for as long as `owner` is reachable.
func DirectMemory[T any](owner *T, n int) []byte {
	mapped, err := unix.Mmap(-1, 0, n+hugePageBytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return nil
	}
	runtime.AddCleanup(owner, func(mapped []byte) { _ = unix.Munmap(mapped) }, mapped)
	skip := -uintptr(unsafe.Pointer(unsafe.SliceData(mapped))) % hugePageBytes
	aligned := mapped[skip:][:n:n]
	_ = unix.Madvise(aligned, unix.MADV_HUGEPAGE) // Small pages work too.
	return aligned
}

// writePieces changes the list of pieces.
func writePieces(f *os.File, pieces [][]byte, off int64) error {
	return directError(control(f, "write", func(fd int) error {
		for len(pieces) > 0 {
			n, err := unix.Pwritev(fd, pieces, off)
			if err != nil {
				return err
			}
			if n == 0 {
				return io.ErrShortWrite
			}
			off += int64(n)
			for len(pieces) > 0 && n >= len(pieces[0]) {
				n -= len(pieces[0])
				pieces = pieces[1:]
			}
			if n > 0 {
				pieces[0] = pieces[0][n:]
			}
		}
		return nil
	}))
}
