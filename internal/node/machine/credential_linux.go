package machine

import (
	"encoding/binary"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// These constants describe a POSIX ACL as Linux stores it: a version number, followed by entries of a tag,
// permissions and an id.
const (
	aclVersion   = 2
	aclEntrySize = 8

	aclOwner = 0x01
	aclUser  = 0x02
	aclMask  = 0x10
)

// onlyOurs reports whether a file's POSIX ACL grants access only to root and the user of this process. systemd's
// LoadCredential= provides secrets in this way. The file mode then shows the ACL mask as the group permissions, so
// the mode is 0440 although no group can read the file.
func onlyOurs(name string) bool {
	var info unix.Stat_t
	list := make([]byte, 1024)
	n, err := unix.Getxattr(name, "system.posix_acl_access", list)
	return err == nil && unix.Stat(name, &info) == nil && grantsOnly(list[:n], info.Uid, uint32(os.Geteuid()))
}

// grantsOnly reports whether the POSIX ACL `list`, on a file that belongs to `owner`, grants permissions only to
// root and `user`.
func grantsOnly(list []byte, owner, user uint32) bool {
	if len(list) <= 4 || len(list)%aclEntrySize != 4 || binary.LittleEndian.Uint32(list) != aclVersion || owner != 0 && owner != user {
		return false
	}
	for entry := range slices.Chunk(list[4:], aclEntrySize) {
		tag, permissions, id := binary.LittleEndian.Uint16(entry), binary.LittleEndian.Uint16(entry[2:]),
			binary.LittleEndian.Uint32(entry[4:])
		if harmless := permissions == 0 || tag == aclOwner || tag == aclMask || tag == aclUser && id == user; !harmless {
			return false
		}
	}
	return true
}
