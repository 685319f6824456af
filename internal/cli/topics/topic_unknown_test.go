package topics

import (
	"context"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops"
)

func TestUnknowns_OnlyAnswersThatWereDue(t *testing.T) {
	list := []DescribedTopic{{Topic: "t", Partitions: []describedPartition{
		{Leader: -1, States: []describedReplica{{Broker: 1, silent: healthcheck.ErrNoAnswer, state: healthcheck.Down}}},
		{Leader: 2, Bytes: new(int64), States: []describedReplica{{Broker: 2, silent: ops.ErrDenied}}},
		{Leader: 3, States: []describedReplica{{Broker: 3, silent: healthcheck.ErrNoAnswer, Unknown: "it does not answer"}}},
	}}}
	var u missingInfo
	u.addSizes(list, nil)
	u.addSizes(list, &kadm.AuthError{Err: kerr.ClusterAuthorizationFailed})
	u.addSizes(list, context.DeadlineExceeded)
	u.addReplicas(list)
	const want = "the sizes of 1 of 3 partitions are unknown: no answer in time\n" +
		"replicas of 1 of 3 partitions are unknown: broker 3: it does not answer"
	if got := strings.Join(u, "\n"); got != want {
		t.Error(got)
	}
}
