package meta

import (
	"testing"

	"holdfast/internal/security/access"
)

func TestPermissions_GroupsCount(t *testing.T) {
	rules := access.None().With(access.Rule{Resource: access.Topic, Pattern: access.Literal, Name: "t", Principal: "Group:a", Host: "*",
		Operation: access.Read, Permission: access.Allow})
	q := access.Request{Principal: "User:ann", Groups: access.NewUserGroups([]string{"a"}, false), Host: "10.0.0.1",
		Operation: access.Read, Resource: access.Topic, Name: "t"}
	if v := (Permissions{Image: &Image{rules: rules}}).Authorize(q, (*access.Rules).Explain); !v.Allows() {
		t.Errorf("the verdict is %+v, want the group's ACL to allow it", v)
	}
}
