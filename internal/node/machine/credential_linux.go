package machine

import (
	"encoding/binary"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// An access control list as Linux stores it: a version, and entries of a tag, rights and an id.
const (
	aclVersion   = 2
	aclEntrySize = 8

	aclOwner = 0x01
	aclUser  = 0x02
	aclMask  = 0x10
)

// onlyOurs reports whether the access control list of a file lets in nobody but root and the user of
// this process. systemd's LoadCredential= hands a secret over so. The mode then shows the list's mask
// in the place of the group's rights: 0440, although no group may read.
func onlyOurs(name string) bool {
	var info unix.Stat_t
	list := make([]byte, 1024)
	n, err := unix.Getxattr(name, "system.posix_acl_access", list)
	return err == nil && unix.Stat(name, &info) == nil && admitsOnly(list[:n], info.Uid, uint32(os.Geteuid()))
}

// admitsOnly reports whether the list of an owner's file gives rights to root and one user alone.
func admitsOnly(list []byte, owner, user uint32) bool {
	if len(list) <= 4 || len(list)%aclEntrySize != 4 || binary.LittleEndian.Uint32(list) != aclVersion || owner != 0 && owner != user {
		return false
	}
	for entry := range slices.Chunk(list[4:], aclEntrySize) {
		tag, rights, id := binary.LittleEndian.Uint16(entry), binary.LittleEndian.Uint16(entry[2:]), binary.LittleEndian.Uint32(entry[4:])
		if harmless := rights == 0 || tag == aclOwner || tag == aclMask || tag == aclUser && id == user; !harmless {
			return false
		}
	}
	return true
}
