package clients_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/harness/fixture"
)

// A follower must answer DescribeProducers, because Kafka's find-hanging tool asks one broker about all of its
// replicas.
func TestDescribeProducers_AtAFollower(t *testing.T) {
	fixture.WithScalingCluster(t, 1, 3, func(g fixture.ScalingCluster) {
		adm := kadm.NewClient(g.Admin)
		if _, err := adm.CreateTopic(g.T.Context(), 1, 3, nil, "t"); err != nil {
			g.T.Fatal(err)
		}
		g.Fill("t", 0, 1)
		q := kmsg.NewPtrDescribeProducersRequest()
		q.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: "t", Partitions: []int32{0}}}
		answer, err := q.RequestWith(g.T.Context(), g.Admin.Broker(int(g.Replicas(adm, "t")[1])))
		if err != nil {
			g.T.Fatal(err)
		}
		if p := answer.Topics[0].Partitions[0]; p.ErrorCode != 0 || len(p.ActiveProducers) != 1 {
			g.T.Errorf("the follower says %+v", p)
		}
	})
}
