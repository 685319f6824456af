package meta

import (
	"testing"

	"holdfast/internal/security/access"
)

func TestPermissions_GroupsCountFromTheirLevel(t *testing.T) {
	rules := access.None().With(access.Rule{Resource: access.Topic, Pattern: access.Literal, Name: "t", Principal: "Group:a", Host: "*",
		Operation: access.Read, Permission: access.Allow})
	q := access.Request{Principal: "User:ann", Groups: access.NewUserGroups([]string{"a"}, false), Host: "10.0.0.1",
		Operation: access.Read, Resource: access.Topic, Name: "t"}
	for _, level := range []FeatureLevel{LevelGroupACLs - 1, LevelGroupACLs} {
		image := &Image{rules: rules}
		image.cluster.FeatureLevel = level
		v := Permissions{Image: image}.Authorize(q, (*access.Rules).Explain)
		if v.Allows() != (level == LevelGroupACLs) {
			t.Errorf("level %d: %+v", level, v)
		}
	}
}
