package vfs

import (
	"os"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

// isResident reports whether the page cache has every page of [off, off+n). It starts no read.
func isResident(fd int, off, n int64) bool {
	page := int64(os.Getpagesize())
	first, pages := off/page, (off+n-1)/page-off/page+1
	var stat unix.Cachestat_t
	err := unix.Cachestat(uint(fd), &unix.CachestatRange{Off: uint64(off), Len: uint64(n)}, &stat, 0)
	if err == nil && stat.Cache > 0 {
		return int64(stat.Cache) >= pages
	}
	// Linux before 6.5 and some containers lack that call, and on an overlay it counts no page at all.
	return isResidentByMapping(fd, first*page, pages)
}

// isResidentByMapping is the slower way that every Linux has. off is where a page begins.
func isResidentByMapping(fd int, off, pages int64) bool {
	mapped, err := unix.Mmap(fd, off, int(pages)*os.Getpagesize(), unix.PROT_NONE, unix.MAP_SHARED)
	if err != nil {
		return false
	}
	defer func() { _ = unix.Munmap(mapped) }() // it fails only for what is no mapping
	states := make([]byte, pages)
	_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&mapped[0])), uintptr(len(mapped)),
		uintptr(unsafe.Pointer(&states[0])))
	return errno == 0 && !slices.ContainsFunc(states, func(state byte) bool { return state&1 == 0 })
}
