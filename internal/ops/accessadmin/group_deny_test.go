package accessadmin

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/security/access"
	"holdfast/internal/serving/report"
)

func TestGroupDeny_NamesTheUsersWhoLoseAccess(t *testing.T) {
	rules := func(user string, spec ACLSpec) []access.Rule {
		list, err := spec.Rules([]string{user})
		if err != nil {
			t.Fatal(err)
		}
		return list
	}
	topic := func(name string) ACLNames { return ACLNames{Topics: []string{name}} }
	existing := rules("7f", ACLSpec{Names: topic("pay-*"), Allow: []string{"write"}})
	users := report.IncompleteGroups{Users: []access.TokenUser{{Principal: "User:7f", DisplayName: "billing", Host: "10.0.0.1"},
		{Principal: "User:unrelated", Host: "10.0.0.1"}}}
	r, all := AccessReport{incomplete: joinIncompleteGroups([]report.AccessStatus{{IncompleteGroups: users}})}, []string{"all"}
	for want, denies := range map[string][]ACLSpec{
		"lose access: User:7f (billing).": {{Names: topic("pay-in"), Deny: all}, {Names: topic("p*"), Deny: []string{"describe"}},
			{Names: topic("*"), Deny: all, Hosts: []string{"10.0.0.0/8"}}, {Names: ACLNames{Subjects: []string{"*"}}, Deny: all}},
		"none would lose": {{Names: topic("orders"), Deny: all}, {Names: topic("pay-in"), Deny: []string{"read"}},
			{Names: topic("pay-in"), Deny: all, Hosts: []string{"10.0.0.2"}}, {Names: ACLNames{Groups: []string{"*"}}, Deny: all}},
	} {
		for _, deny := range denies {
			if got := r.groupDenyText(existing, rules("Group:temps", deny)); !strings.Contains(got, want) {
				t.Errorf("%+v: got %q, want %q", deny, got, want)
			}
		}
	}
}

func TestGroupDeny_SaysWhatIsUnknown(t *testing.T) {
	for want, r := range map[string]AccessReport{
		"more":     {incomplete: joinIncompleteGroups([]report.AccessStatus{{IncompleteGroups: report.IncompleteGroups{IsCut: true}}})},
		"broker 2": {Unasked: map[int32]string{2: "timeout"}},
	} {
		if got := r.groupDenyText(nil, nil); !strings.Contains(got, want) || strings.Contains(got, "none would") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestQuotaWarning_OfAGroup(t *testing.T) {
	others := kadm.ClientQuotaEntity{{Type: "user"}, {Type: "client-id", Name: new("Group:pay")}}
	if QuotaWarning(kadm.ClientQuotaEntity{{Type: "user", Name: new("Group:pay")}}) == "" || QuotaWarning(others) != "" {
		t.Error("the name Group:NAME must cause a warning for a user, and none for a client id")
	}
}
