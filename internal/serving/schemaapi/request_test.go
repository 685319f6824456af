package schemaapi

import (
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/schema"
)

// onlyRight is a set of ACLs that allows one operation, on every resource.
type onlyRight Permission

func (r onlyRight) Has(_ schema.Caller, right Permission, _ string) bool {
	return right == Permission(r)
}

func (onlyRight) GrantingGroup(schema.Caller, Permission, string) kafka.Principal { return "" }

func (r onlyRight) DescribeRight(by schema.Caller, subject string) Right {
	if r.Has(by, Describe, subject) {
		return Allowed
	}
	return NotAllowed
}

func (r onlyRight) Refusal(by schema.Caller, right Permission, topic string) string {
	if r.Has(by, right, topic) {
		return ""
	}
	return "no ACL allows that"
}

// The global compatibility level and mode apply to every subject. Permission to configure all topics is not enough to change them.
func TestSubject_ChangingGlobalSettingsNeedsAlterOnTheCluster(t *testing.T) {
	for _, c := range []struct {
		name           string
		path           []string
		granted, asked Permission
		want           bool
	}{
		{"an administrator of topics changes the global settings", nil, AlterConfigs, AlterConfigs, false},
		{"an administrator of the cluster changes the global settings", nil, AlterCluster, AlterConfigs, true},
		{"an administrator of topics changes a subject's settings", []string{"orders-value"}, AlterConfigs, AlterConfigs, true},
		{"a producer reads the global settings", nil, Write, Describe, true},
	} {
		r := &request{s: &Service{o: Options{Authorizer: onlyRight(c.granted)}}, args: c.path}
		if _, err := r.subject(c.asked); (err == nil) != c.want {
			t.Errorf("%s: got the error %v, want allowed to be %t", c.name, err, c.want)
		}
	}
}
