package vfs

import (
	"io/fs"
	"os"
	"slices"
)

// Permissions of a file that concern others than its owner.
const (
	othersPermissions = 0o077
	groupReads        = 0o040
)

// shared is Info.Shared of a file of the operating system.
func shared(info fs.FileInfo) bool {
	if owner, group, ok := ownerOf(info); ok {
		return isShared(info.Mode(), owner, group, ownGroups())
	}
	return info.Mode()&othersPermissions != 0
}

// isShared judges a file by its mode, its owner and its group.
func isShared(mode fs.FileMode, owner, group uint32, own []int) bool {
	switch mode & othersPermissions {
	case 0:
		return false
	case groupReads:
		return owner != 0 || !slices.Contains(own, int(group))
	}
	return true
}

// ownGroups are the groups of this process.
func ownGroups() []int {
	more, err := os.Getgroups()
	if err != nil {
		more = nil // the effective one counts all the same
	}
	return append(more, os.Getegid())
}
