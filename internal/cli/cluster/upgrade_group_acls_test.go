package cluster

import (
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

func TestUpgradePlan_ListsStoredGroupACLs(t *testing.T) {
	denies := func(principals ...kafka.Principal) (rules []access.Rule) {
		for _, p := range principals {
			rules = append(rules, access.Rule{Resource: access.Topic, Pattern: access.Literal, Name: "t", Principal: p, Host: "*",
				Operation: access.Read, Permission: access.Deny})
		}
		return rules
	}
	if text := groupACLsText(denies("User:Group:a", "Group:*")); text != "" {
		t.Errorf("without ACLs that will take effect: %s", text)
	}
	text := groupACLsText(denies("User:ann", "Group:temps"))
	for _, want := range []string{"1 stored ACL", `denies "Group:temps" from "*" READ on TOPIC "t"`, "no complete list of groups"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q lacks %q", text, want)
		}
	}
}
