package schemacopy

import (
	"testing"

	"holdfast/internal/protocol/schema"
)

func TestHasVersions_ComparesTheVersionsAndNotTheirNumber(t *testing.T) {
	first, second := schema.Version{Number: 1, ID: 10}, schema.Version{Number: 2, ID: 20}
	held := InventoryOf(schema.Bundle{Subjects: []schema.Subject{{Name: "s", Versions: []schema.Version{first, second}}}})
	for _, c := range []struct {
		name     string
		versions []schema.Version
		want     bool
	}{
		{"the same versions", []schema.Version{first, second}, true},
		{"only the second version", []schema.Version{second}, true},
		{"a version with another id", []schema.Version{first, {Number: 2, ID: 21}}, false},
		{"a version that was soft-deleted", []schema.Version{first, {Number: 2, ID: 20, IsDeleted: true}}, false},
	} {
		if got := held.HasVersions(schema.Subject{Name: "s", Versions: c.versions}); got != c.want {
			t.Errorf("%s: held is %t, want %t", c.name, got, c.want)
		}
	}
}

// A link follows changes of the source's global compatibility level, unless somebody else has set the level in this cluster.
func TestIsDue_TheGlobalLevelFollowsTheLinkThatHasSetIt(t *testing.T) {
	there := schema.Subject{Name: schema.Global, Settings: schema.Settings{Config: schema.Config{Level: "FULL"}}, From: "elsewhere"}
	for setBy, want := range map[string]bool{"east": true, "west": false, "": false} {
		here := schema.Subject{Name: schema.Global, Settings: schema.Settings{Config: schema.Config{Level: "NONE"}, Link: setBy}}
		f := &Syncer{Cluster: "here", Link: "east", RoleOf: func(string) SubjectRole { return Shared },
			held: InventoryOf(schema.Bundle{Subjects: []schema.Subject{here}})}
		if got := f.needsMerge(there); got != want {
			t.Errorf("the level here was set by the link %q: the link east copies it: %t, want %t", setBy, got, want)
		}
	}
}
