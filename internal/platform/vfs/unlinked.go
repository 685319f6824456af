package vfs

import "os"

// IsUnlinked reports whether an open file is known to have no name left, so that it is no part of a backup made of hard links.
func IsUnlinked(f File) bool {
	if f.OS() == nil {
		return false
	}
	info, err := f.OS().Stat()
	return err == nil && hasNoLinks(info)
}

// CacheUnit is the largest piece that the page cache keeps as one: 2 MiB with pages of 4 KiB. Cutting a file inside of a piece
// zeroes the rest of it, also where a socket still has to send that. A cut at a multiple changes no byte.
func CacheUnit() int64 {
	page := int64(os.Getpagesize())
	return page * page / 8
}
