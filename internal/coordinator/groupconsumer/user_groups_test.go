package groupconsumer

import (
	"testing"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/wire"
)

// A new coordinator must authorize a member's topics with the same groups as the previous coordinator.
func TestProfileRecord_KeepsUserGroups(t *testing.T) {
	for _, protocols := range [][]wire.JoinGroupRequestProtocol{nil, {{Name: "range"}}} {
		p := profile{Caller: Caller{Principal: "User:ann", UserGroups: "Group:a\n?"}, pattern: "t.*", protocols: protocols}
		r := bin.NewReader(groupName("g").profileRecord("m", &p).Value[2:])
		if got := readProfile(&r); !r.OK() || !got.equal(&p) {
			t.Errorf("%+v is read as %+v", p, got)
		}
	}
}
