package login_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"holdfast/internal/security/access"
	"holdfast/internal/security/login"
)

func TestValidate_ReadsGroups(t *testing.T) {
	provider, now := newIssuer(t, "a"), time.Unix(1_800_000_000, 0)
	keys := keySet(t, provider.public())
	for _, c := range []struct {
		claim, token, groups string
		incomplete           bool
	}{
		{"groups", `{"groups":["b","a"]}`, "a+b", false},
		{"groups", `{"groups":[]}`, "", false},
		{"groups", `{"groups":"a"}`, "a", false},
		{"groups", `{"groups":"a,b"}`, "a,b", true},
		{"groups", `{"groups":"[a]"}`, "[a]", true},
		{"groups", `{"groups":"[\"a\"]"}`, `["a"]`, true},
		{"groups", `{"groups":["[a]"]}`, "[a]", false},
		{"groups", `{"groups":["a",7]}`, "a", true},
		{"groups", `{"groups":{"a":true}}`, "", true},
		{"groups", `{"groups":null}`, "", true},
		{"groups", `{}`, "", true},
		{"", `{"groups":["a"],"":["a"]}`, "", true},
		{"groups", `{"groups":["a"],"_claim_names":{"groups":"src1"}}`, "a", true},
		{"groups", `{"groups":["a"],"hasgroups":true}`, "a", true},
		{"groups", `{"groups":["a"],"hasgroups":false}`, "a", false},
		{"roles", `{"roles":["a"],"hasgroups":true,"_claim_names":{"groups":"src1"}}`, "a", false},
		{"realm_access.roles", `{"realm_access":{"roles":["a"]}}`, "a", false},
		{"realm_access.roles", `{"realm_access":{"roles":["a"]},"_claim_names":{"realm_access":"src1"}}`, "a", true},
		{"realm_access.roles", `{"realm_access":["a"]}`, "", true},
		{"https://example.com/groups", `{"https://example.com/groups":["a"]}`, "a", false},
	} {
		claims := map[string]any{"aud": "kafka", "sub": "ann", "exp": now.Unix() + 60}
		if err := json.Unmarshal([]byte(c.token), &claims); err != nil {
			t.Fatal(err)
		}
		rules := login.TokenRules{Audiences: []string{"kafka"}, UserClaim: "sub", GroupsClaim: c.claim}
		who, err := rules.Validate(provider.sign(t, claims), keys, now)
		if err != nil || who.Groups != access.NewUserGroups(strings.Split(c.groups, "+"), c.incomplete) {
			t.Errorf("%+v: %q, %v", c, who.Groups, err)
		}
	}
}

func TestValidate_OptionalGroupsClaim(t *testing.T) {
	provider, now := newIssuer(t, "a"), time.Unix(1_800_000_000, 0)
	keys := keySet(t, provider.public())
	for _, c := range []struct {
		claim, token string
		incomplete   bool
	}{
		{"groups", `{}`, false},
		{"realm_access.roles", `{}`, false},
		{"realm_access.roles", `{"realm_access":{}}`, false},
		{"realm_access.roles", `{"realm_access":["a"]}`, true},
		{"", `{}`, true},
		{"groups", `{"groups":null}`, true},
		{"groups", `{"groups":7}`, true},
		{"groups", `{"_claim_names":{"groups":"src1"}}`, true},
		{"groups", `{"hasgroups":true}`, true},
		{"roles", `{"hasgroups":true}`, true},
	} {
		claims := map[string]any{"aud": "kafka", "sub": "ann", "exp": now.Unix() + 60}
		if err := json.Unmarshal([]byte(c.token), &claims); err != nil {
			t.Fatal(err)
		}
		rules := login.TokenRules{Audiences: []string{"kafka"}, UserClaim: "sub", GroupsClaim: c.claim, GroupsOptional: true}
		if who, err := rules.Validate(provider.sign(t, claims), keys, now); err != nil || who.Groups.IsIncomplete() != c.incomplete {
			t.Errorf("%+v: %q, %v", c, who.Groups, err)
		}
	}
}
