package cli_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
)

func TestFloor_RefusesNewTopicsAndListsOldOnes(t *testing.T) {
	t.Parallel()
	at, _, _ := keepingBroker(t)
	at("cluster config set topic.floor.acks.policy=upgrade").want(t, 1, "set topic.floor.acks.policy=upgrade acks.policy=upgrade`")
	at("cluster config set topic.floor.replication.factor=3 topic.floor.durability=fsync").want(t, 0, "use the defaults will be refused")
	at("topic create new --dry-run").want(t, 1, "POLICY_VIOLATION", "replication factor 1 is below topic.floor.replication.factor=3")
	at("topic alter orders --set durability=page-cache").want(t, 1, "POLICY_VIOLATION")
	at("produce orders").want(t, 0)
	if r := at("doctor --topic orders -O json"); !strings.Contains(r.out, `"below-floor"`) {
		t.Errorf("the doctor does not list the topic: %s", r.out)
	}
	at("topic delete orders --yes").want(t, 0)
	at("topic undelete orders").want(t, 0, "warning: orders: the topic is below the cluster's floor")
}

// Kafka's protocol cannot validate a reassignment, so the commands compare it with the floor themselves.
func TestFloor_DryRunsPredictTheRefusalOfFewerReplicas(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(3), kfake.SeedTopics(1, "orders"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.ControlKey(int16(kmsg.DescribeConfigs), func(request kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		q := request.(*kmsg.DescribeConfigsRequest)
		answer := q.ResponseKind().(*kmsg.DescribeConfigsResponse)
		answer.Resources = []kmsg.DescribeConfigsResponseResource{{ResourceType: kmsg.ConfigResourceTypeBroker,
			Configs: []kmsg.DescribeConfigsResponseResourceConfig{{Name: config.FloorReplicasKey, Value: new("3")}}}}
		return answer, nil, q.Resources[0].ResourceType == kmsg.ConfigResourceTypeBroker
	})
	addr := c.ListenAddrs()[0]
	hf(t, "", "topic", "alter", "orders", "-r", "2", "--dry-run", "-b", addr).want(t, 1, "POLICY_VIOLATION")
	hf(t, "name: orders\nreplicas: 2\nconfigs: {retention.ms: -1}", "topic", "apply", "-f", "-", "-b", addr).
		want(t, 1, "POLICY_VIOLATION", "nothing was changed")
}
