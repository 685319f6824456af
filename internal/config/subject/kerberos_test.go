package subject_test

import (
	"strings"
	"testing"

	"holdfast/internal/config/subject"
)

func kerberosUser(rules, principal string) (string, error) {
	parsed, err := subject.ParseKerberosRules(strings.Split(rules, ","))
	if err != nil {
		return "", err
	}
	name, realm, _ := strings.Cut(principal, "@")
	return parsed.User(strings.Split(name, "/"), realm, "HOME")
}

// The rig tests/compat/kerberos compares many more rules with Kafka's own class.
var kerberosCases = []struct{ rules, principal, user, refusal string }{
	{"DEFAULT", "Ann@HOME", "Ann", ""},
	{"DEFAULT", "app/host@HOME", "app", ""},
	{"RULE:[1:$1@$0](.*@AWAY)s/@.*///L,DEFAULT", "Ann@AWAY", "ann", ""},
	{"RULE:[1:$1](nn)s/.*/root/,DEFAULT", "ann@HOME", "ann", ""},
	{"RULE:[1:x],RULE:[2:$2-$1]/U", "app/host@AWAY", "HOST-APP", ""},
	{"RULE:[1:$1]s/(n)/<$1>/", "ann@HOME", "a<n>n", ""},
	{"RULE:[1:$1]s/n/m/g", "ann@HOME", "amm", ""},
	{"DEFAULT", "ann@AWAY", "", "no rule applies"},
	{"DEFAULT", "a/b/c@HOME", "", "does not have the form"},
	{"RULE:[1:$1]", "ann@HOME@AWAY", "", "does not have the form"},
	{"RULE:[1:$1@$0],DEFAULT", "ann@HOME", "", "contains / or @"},
	{"RULE:[1:$1]s/.*//", "ann@HOME", "", "is empty"},
	{"RULE:[1:$2]", "", "", "expected $0 to $1"},
	{"RULE:[1:$1]s/(?=a)//", "", "", "error parsing regexp"},
	{"RULE:[1:$1]s/.*/x/g", "", "", "would appear twice"},
	{"RULE:[1:$1]([a-z&&[^b]])", "", "", "intersections"},
	{"DEFAULT/L", "", "", "expected DEFAULT or RULE"},
}

func TestKerberosRules(t *testing.T) {
	for _, c := range kerberosCases {
		if user, err := kerberosUser(c.rules, c.principal); user != c.user || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%+v: got %q, %v", c, user, err)
		}
	}
}

func FuzzKerberosRules(f *testing.F) {
	for _, c := range kerberosCases {
		f.Add(c.rules, c.principal)
	}
	f.Fuzz(func(t *testing.T, rules, principal string) {
		if user, err := kerberosUser(rules, principal); err == nil && (user == "" || strings.ContainsAny(user, "/@")) {
			t.Fatalf("got the user %q", user)
		}
	})
}
