package brokers_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A follower must answer DescribeProducers, because Kafka's find-hanging tool asks one broker about all of its
// replicas.
func TestDescribeProducers_AtAFollower(t *testing.T) {
	withScalingRig(t, 1, 3, func(g scalingRig) {
		adm := kadm.NewClient(g.c)
		if _, err := adm.CreateTopic(g.t.Context(), 1, 3, nil, "t"); err != nil {
			g.t.Fatal(err)
		}
		g.fill("t", 0, 1)
		q := kmsg.NewPtrDescribeProducersRequest()
		q.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: "t", Partitions: []int32{0}}}
		answer, err := q.RequestWith(g.t.Context(), g.c.Broker(int(g.replicas(adm, "t")[1])))
		if err != nil {
			g.t.Fatal(err)
		}
		if p := answer.Topics[0].Partitions[0]; p.ErrorCode != 0 || len(p.ActiveProducers) != 1 {
			g.t.Errorf("the follower says %+v", p)
		}
	})
}
