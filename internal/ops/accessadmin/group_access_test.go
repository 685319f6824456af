package accessadmin

import (
	"fmt"
	"slices"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

func TestPrincipals_TellGroupsFromUsers(t *testing.T) {
	want := []kafka.Principal{"User:ann", "Group:pay", "User:Group:pay", "User:User:x"}
	for i, name := range []string{"ann", "Group:pay", "User:Group:pay", "User:User:x"} {
		if got, err := Principals([]string{name}); err != nil || got[0] != want[i] || ShownName(got[0]) != name {
			t.Errorf("%s is %v, %v", name, got, err)
		}
	}
}

func TestReport_NamesGroups(t *testing.T) {
	from := func(host string) report.AccessStatus {
		return report.AccessStatus{GroupUsesLost: 1,
			GroupUses: []report.GroupUse{{Principal: "User:ann", Group: "Group:pay", Host: host, Operation: "READ", Resource: "TOPIC",
				Name: "t"}},
			Refusals: []report.AccessRefusal{{Principal: "User:bob", Operation: "READ", Resource: "TOPIC", Name: "t",
				DeniedFor: "Group:temps", Reason: "denied"}}}
	}
	all := []report.AccessStatus{from("b"), from("a"), from("b")}
	if list, lost := joinGroupAccess(all); fmt.Sprint(list, lost) != "[{User:ann Group:pay read topic t [a b]}] 3" {
		t.Errorf("%v, %d lost", list, lost)
	}
	if steps := joinAccess(all).Refused[0].Steps; !slices.Equal(steps, []string{"# denied: see `holdfast acl list Group:temps`"}) {
		t.Errorf("steps against a DENY: %q", steps)
	}
}

func TestMisspelledGroup_IsShownAsAUser(t *testing.T) {
	if got := ShownName("User:group:pay"); got != "User:group:pay" {
		t.Errorf("the user is shown as %q", got)
	}
	rows := []ACLRow{{Principal: "User:Group:x"}, {Principal: "Group:pay"}, {Principal: "User:group:pay"}}
	if got := MisspelledGroupWarning(rows[:2]); got != "" {
		t.Errorf("correct names get the warning %q", got)
	}
	want := `"User:group:pay" names a user, so its ACLs apply to no group. For the group, write "Group:pay".`
	if got := MisspelledGroupWarning(rows); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
