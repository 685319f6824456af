package machine

import (
	"encoding/binary"
	"testing"
)

func TestAdmitsOnly(t *testing.T) {
	const root, us, other = 0, 998, 1000
	const ownGroup, group, others, read = 0x04, 0x08, 0x20, 4
	list := func(more ...[3]uint32) []byte {
		b := binary.LittleEndian.AppendUint32(nil, aclVersion)
		for _, e := range append(more, [3]uint32{aclOwner, read}, [3]uint32{aclUser, read, us}, [3]uint32{aclMask, read}) {
			b = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(b, e[0]|e[1]<<16), e[2])
		}
		return b
	}
	for what, c := range map[string]struct {
		list  []byte
		owner uint32
		want  bool
	}{
		"as systemd makes it":    {list([3]uint32{ownGroup}, [3]uint32{others}), root, true},
		"of another owner":       {list(), other, false},
		"another user":           {list([3]uint32{aclUser, read, other}), root, false},
		"the file's group":       {list([3]uint32{ownGroup, read}), root, false},
		"a group of our number":  {list([3]uint32{group, read, us}), root, false},
		"everybody":              {list([3]uint32{others, read}), root, false},
		"cut off":                {list()[:15], root, false},
		"a file without entries": {list()[:4], root, false},
	} {
		if got := grantsOnly(c.list, c.owner, us); got != c.want {
			t.Errorf("%s: %v", what, got)
		}
	}
	if onlyOurs("credential_linux_test.go") {
		t.Error("a file without a list passes")
	}
}
