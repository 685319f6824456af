package failbacksteps

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/failback"
	"holdfast/internal/ops"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/platform/clock"
)

// fakeFailback returns a Failback for which one fake cluster is both this cluster and the source.
func fakeFailback(t *testing.T) (*kfake.Cluster, Failback) {
	t.Helper()
	fake, err := kfake.NewCluster(kfake.NumBrokers(2), kfake.SeedTopics(1, "jobs"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(fake.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(fake.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return fake, Failback{Link: cutover.Link{Conn: &ops.Conn{Client: client, Clock: clock.Real{}}}, Source: client}
}

func TestCompareGroupSettings_ReportsFailedQueries(t *testing.T) {
	_, w := fakeFailback(t)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	var d differences
	w.compareGroupSettings(ended, &d, &Plan{Groups: []failback.GroupReset{{Group: "billing"}}})
	for _, want := range []string{"do not move back are not compared", "has not answered [billing]"} {
		if !strings.Contains(fmt.Sprint(d), want) {
			t.Errorf("the differences %v lack %q", d, want)
		}
	}
}

func TestCommit_FollowsTheCoordinatorOfAShareGroup(t *testing.T) {
	fake, w := fakeFailback(t)
	reset := failback.GroupReset{Group: "workers", Share: true, Offsets: []failback.Offset{{Topic: "jobs", Was: -1}}}
	// The coordinator moves from broker 0 to broker 1 just before the first AlterShareGroupOffsets request.
	coordinator := int32(0)
	fake.ControlKey(kmsg.FindCoordinator.Int16(), func(q kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		answer := q.ResponseKind().(*kmsg.FindCoordinatorResponse)
		answer.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{{Key: reset.Group, NodeID: coordinator}}
		return answer, nil, true
	})
	fake.ControlKey(kmsg.DescribeShareGroupOffsets.Int16(), func(q kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		answer := q.ResponseKind().(*kmsg.DescribeShareGroupOffsetsResponse)
		answer.Groups = []kmsg.DescribeShareGroupOffsetsResponseGroup{{GroupID: reset.Group}}
		if fake.CurrentNode() != coordinator {
			answer.Groups[0].ErrorCode = kerr.NotCoordinator.Code
		}
		return answer, nil, true
	})
	fake.ControlKey(kmsg.AlterShareGroupOffsets.Int16(), func(q kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		answer := q.ResponseKind().(*kmsg.AlterShareGroupOffsetsResponse)
		answer.Topics = []kmsg.AlterShareGroupOffsetsResponseTopic{{Topic: "jobs",
			Partitions: make([]kmsg.AlterShareGroupOffsetsResponseTopicPartition, 1)}}
		if coordinator = 1; fake.CurrentNode() != coordinator {
			answer.ErrorCode = kerr.NotCoordinator.Code
		}
		return answer, nil, true
	})
	if err := w.there().commit(t.Context(), reset, ""); err != nil {
		t.Error(err)
	}
}
