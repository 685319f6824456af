package api_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/security/audit"
)

// changes is a fake audit log that records change events.
type changes struct {
	audit.NopLog
	mu   sync.Mutex
	list []audit.Change
}

func (c *changes) Changed(x audit.Change) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.list = append(c.list, x)
}

// take returns the changes recorded since the last call, one per line.
func (c *changes) take() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var lines []string
	for _, x := range c.list {
		lines = append(lines, fmt.Sprintf("%s %s %q (%s): %v", x.Action, x.Kind, x.Name, x.Detail, x.Result))
		if x.Principal != "User:ANONYMOUS" || x.Host != "127.0.0.1" || x.Listener != "PLAINTEXT" || x.ClientID != "test" {
			lines = append(lines, fmt.Sprintf("by %+v", x.Caller))
		}
	}
	c.list = nil
	return strings.Join(lines, "\n")
}

// Successful and failed changes must be audited with the caller's identity. Values of settings that may be secret
// must be hidden.
func TestAudit_HearsOfChanges(t *testing.T) {
	bubble(t, func(t *testing.T) {
		cluster := startCluster(t)
		c := cluster.client()
		expect := func(want string) {
			t.Helper()
			if got := cluster.heard.take(); got != want {
				t.Errorf("heard\n%s\nwant\n%s", got, want)
			}
		}
		c.createTopic("t", 2)
		expect(`create topic "t" (partitions=2 replicas=1): NONE`)
		ask[*kmsg.AlterConfigsResponse](c, alterAll(true, alter(topicResource, "t", text("retention.ms"), text("1"))))
		expect("") // validate-only requests are not audited
		ask[*kmsg.AlterConfigsResponse](c, alterAll(false, alter(topicResource, "t", text("retention.ms"), text("1"))))
		expect(`alter setting "topic/t" ((all others reset) retention.ms=1): NONE`)
		ask[*kmsg.AlterConfigsResponse](c, alterAll(false, alter(brokerResource, "", text("num.partitions"), text("12"))))
		expect(`alter setting "cluster" (num.partitions=12): NONE`)
		for _, key := range []string{"sasl.jaas.config", "sasl.jaas.confog"} {
			ask[*kmsg.AlterConfigsResponse](c, alterAll(false, alter(brokerResource, "1", text(key), text("hunter2"))))
			if got := cluster.heard.take(); !strings.Contains(got, key+"=(hidden)") || strings.Contains(got, "hunter2") {
				t.Error(got)
			}
		}
		more := kmsg.NewPtrCreatePartitionsRequest()
		more.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: "t", Count: 1}}
		ask[*kmsg.CreatePartitionsResponse](c, more)
		expect(`alter topic "t" (partitions=1): INVALID_PARTITIONS`)
		rule := kmsg.NewPtrCreateACLsRequest()
		rule.Version = 3
		rule.Creations = []kmsg.CreateACLsRequestCreation{{ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "t",
			Principal: "User:ann", Host: "*", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow}}
		ask[*kmsg.CreateACLsResponse](c, rule)
		expect(`create acl "t" (allows "User:ann" from "*" READ on TOPIC "t" (LITERAL)): NONE`)
		limit := quotaOf("user=ann client-id=", quotaSet("request_percentage", 50), quotaRemove("x"))
		ask[*kmsg.AlterClientQuotasResponse](c, alterQuotas(limit))
		expect(`alter quota "user \"ann\" with any client-id" (request_percentage=50 x removed): NONE`)
		user := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
		user.Upsertions = []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{{Name: "ann", Mechanism: 1, Iterations: 4096,
			Salt: []byte("salt"), SaltedPassword: []byte("0123456789abcdef0123456789abcdef")}}
		ask[*kmsg.AlterUserSCRAMCredentialsResponse](c, user)
		expect(`set password user "ann" (SCRAM-SHA-256): NONE`)
		c.deleteTopic("t")
		expect(`delete topic "t" (): NONE`)
	})
}
