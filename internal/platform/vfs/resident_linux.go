package vfs

import (
	"os"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

// isResident reports whether all pages of the byte range [off, off+n) are in the page cache. It does not trigger a
// read.
func isResident(fd int, off, n int64) bool {
	page := int64(os.Getpagesize())
	first, pages := off/page, (off+n-1)/page-off/page+1
	var stat unix.Cachestat_t
	err := unix.Cachestat(uint(fd), &unix.CachestatRange{Off: uint64(off), Len: uint64(n)}, &stat, 0)
	if err == nil && stat.Cache > 0 {
		return int64(stat.Cache) >= pages
	}
	// Fall back to mincore: Linux before 6.5 and some containers lack cachestat, and on overlayfs cachestat counts
	// no pages.
	return isResidentByMapping(fd, first*page, pages)
}

// isResidentByMapping checks with mmap and mincore whether the pages are in the page cache. This is slower than
// cachestat but works on every Linux. `off` must be page-aligned.
func isResidentByMapping(fd int, off, pages int64) bool {
	mapped, err := unix.Mmap(fd, off, int(pages)*os.Getpagesize(), unix.PROT_NONE, unix.MAP_SHARED)
	if err != nil {
		return false
	}
	defer func() { _ = unix.Munmap(mapped) }() // Munmap fails only for an invalid mapping.
	states := make([]byte, pages)
	_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&mapped[0])), uintptr(len(mapped)),
		uintptr(unsafe.Pointer(&states[0])))
	return errno == 0 && !slices.ContainsFunc(states, func(state byte) bool { return state&1 == 0 })
}
