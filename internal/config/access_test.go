package config

import (
	"reflect"
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
)

// A broker whose configuration file names Kafka's authorizer enforces ACLs, regardless of the cluster's
// security.mode.
func TestAccess_FollowsTheFileAndTheCluster(t *testing.T) {
	const authorizer = "authorizer.class.name=" + standardAuthorizer + "\n"
	for _, c := range []struct {
		file    string
		cluster map[string]string
		want    Access
	}{
		{"", nil, Access{Mode: SecurityOff}},
		{"", map[string]string{SecurityModeKey: SecurityObserve}, Access{Mode: SecurityObserve}},
		{authorizer, nil, Access{Mode: SecurityEnforce}},
		{authorizer, map[string]string{SecurityModeKey: SecurityObserve}, Access{Mode: SecurityEnforce}},
		{"allow.everyone.if.no.acl.found=true\nsuper.users=User:a; User:CN=b,O=c\n", map[string]string{SecurityModeKey: SecurityEnforce},
			Access{Mode: SecurityEnforce, AllowIfNoACL: true, SuperUsers: []kafka.Principal{"User:a", "User:CN=b,O=c"}}},
	} {
		b, _, err := Load(Sources{File: parsed(t, c.file)})
		if err != nil {
			t.Fatal(err)
		}
		if b = b.InForce(c.cluster, nil); len(b.InvalidSettings()) > 0 {
			t.Fatal(b.InvalidSettings())
		}
		if !reflect.DeepEqual(b.Access, c.want) {
			t.Errorf("%q with %v: %+v, want %+v", c.file, c.cluster, b.Access, c.want)
		}
	}
	if _, _, err := Load(Sources{File: parsed(t, authorizer+"super.users=bob\n")}); err == nil {
		t.Error("a super user without a type is accepted")
	}
}

func TestAccess_RefusalOfEnforceInTheFileNamesTheAuthorizer(t *testing.T) {
	for mode, want := range map[string]bool{SecurityEnforce: true, SecurityObserve: false} {
		_, _, err := Load(Sources{File: parsed(t, "security.mode="+mode)})
		if err == nil || strings.Contains(err.Error(), "authorizer.class.name="+standardAuthorizer) != want {
			t.Errorf("security.mode=%s: %v", mode, err)
		}
	}
}

func parsed(t *testing.T, file string) []Setting {
	t.Helper()
	settings, err := ParseProperties([]byte(file))
	if err != nil {
		t.Fatal(err)
	}
	return settings
}
