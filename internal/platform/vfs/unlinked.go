package vfs

import "os"

// IsUnlinked reports whether an open file is known to have no hard links left. Such a file cannot be part of a
// backup that was made with hard links.
func IsUnlinked(f File) bool {
	if f.OS() == nil {
		return false
	}
	info, err := f.OS().Stat()
	return err == nil && hasNoLinks(info)
}

// CacheUnit returns the size of the largest unit (folio) of the page cache: 2 MiB with 4 KiB pages. Truncating a
// file inside a unit zeroes the rest of the unit, even if a socket has yet to send those bytes. Truncating at a
// multiple of CacheUnit changes no bytes.
func CacheUnit() int64 {
	page := int64(os.Getpagesize())
	return page * page / 8
}
