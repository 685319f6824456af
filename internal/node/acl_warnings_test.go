package node

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

func TestIdleRules_AreToldOf(t *testing.T) {
	for _, c := range []struct {
		mode, host, want string
	}{
		{config.SecurityOff, "", ""},
		{config.SecurityEnforce, "10.0.0.0/8", ""},
		{config.SecurityOff, "*", "not enforced"},
		{config.SecurityOff, "*", "security.mode=observe"},
		{config.SecurityObserve, "*", "not enforced"},
		{config.SecurityEnforce, "localhost", "match no request"},
	} {
		records := controller.Found(kafka.ClusterID{1}, meta.FeatureLevelMax)
		if c.host != "" {
			records = append(records, &meta.ACL{Rule: access.Rule{Resource: access.Topic, Pattern: access.Literal, Name: "t",
				Principal: "User:a", Host: c.host, Operation: access.Read, Permission: access.Deny}})
		}
		image, _, err := meta.Empty().Apply(meta.Empty().Offset()+1, records)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(ineffectiveACLs(image, c.mode), "; "); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
