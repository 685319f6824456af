package cli_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/report"
)

// reporting returns a fake cluster of broker 0 and controller 7, without admin listeners. The controller replies
// with `other`, a status or an error.
func reporting(other any) *statusCluster {
	well := report.BrokerStatus{Checks: []report.CheckStatus{{Name: "serving", OK: true}},
		Members: []report.Member{{ID: 0, Broker: true}, {ID: 7, Address: "c:1", MayVote: true, Level: 34}}}
	s := &statusCluster{status: well, voters: []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{{ReplicaID: 0, LogEndOffset: 9}}}
	s.onPort = func(q *kmsg.DescribeClusterRequest, out *kmsg.DescribeClusterResponse) {
		route, member := "", int32(0)
		q.UnknownTags.Each(func(tag uint32, value []byte) {
			if r := (&kbin.Reader{Src: value}); tag == wire.RouteTag {
				route = r.CompactString()
			} else {
				member = r.Int32()
			}
		})
		answer := map[string]any{"/v1/status": s.status, "/v1/access": s.access,
			"/v1/partitions": report.PartitionStatuses{Partitions: s.reported()}}[route]
		if failed, is := other.(*kerr.Error); is && member == 7 {
			out.ErrorCode, out.ErrorMessage = failed.Code, &failed.Message
			return
		}
		if member == 7 && route == "/v1/status" {
			answer = other
		}
		body, _ := json.Marshal(answer) // plain structs always marshal
		out.UnknownTags.Set(wire.ReportTag, kbin.AppendCompactBytes(nil, body))
	}
	return s
}

// The health check needs a status from every member, even one that clients cannot reach.
func TestHealth_EveryMemberAnswersForItself(t *testing.T) {
	t.Parallel()
	says := func(id kafka.BrokerID, c report.CheckStatus) report.BrokerStatus {
		return report.BrokerStatus{Broker: id, Checks: []report.CheckStatus{c}}
	}
	serves := report.CheckStatus{Name: "serving", OK: true}
	for _, x := range []struct {
		other any
		code  int
		want  string
	}{
		{says(7, serves), 0, "healthy"},
		{says(7, report.CheckStatus{Name: "storage", Reason: "EIO"}), 10, "- controller 7, storage: EIO"},
		{says(0, serves), 10, "- controller 7 has not reported its state: broker 0 answers in its place"},
		{struct{}{}, 10, "- controller 7 has not reported its state"},
		{kerr.RequestTimedOut, 10, "- controller 7 has not reported its state: its report failed"},
		{kerr.UnsupportedVersion, 10, "- controller 7 has not reported its state: it runs an older version"},
	} {
		hf(t, "", "cluster", "health", "-b", reporting(x.other).start(t)).want(t, x.code, x.want)
	}
	silent := reporting(kerr.RequestTimedOut).start(t)
	hf(t, "", "upgrade-check", "-b", silent).want(t, 10, "broker 0, not now: controller 7 has not reported its state")
	hf(t, "", "acl", "report", "-b", silent).want(t, 1, "the report is incomplete: broker 7")
}

// Topics that the principal may not describe are checked through the brokers' status reports.
func TestHealth_TopicsThatTheLoginMayNotSee(t *testing.T) {
	t.Parallel()
	s := reporting(report.BrokerStatus{Broker: 7, Checks: []report.CheckStatus{{Name: "serving", OK: true}}})
	s.status.Topics = 1
	s.partitions = []report.PartitionStatus{{Topic: "hidden", Leader: kafka.NoBroker, Replicas: []kafka.BrokerID{0}, MinISR: 1}}
	hf(t, "", "cluster", "health", "-b", s.start(t)).want(t, 10, "topic hidden, partition 0: no leader")
}

// Bootstrap addresses of two different clusters are a problem even if both are healthy, because clients would miss
// records.
func TestHealth_AddressesOfDifferentClusters(t *testing.T) {
	t.Parallel()
	var addresses []string
	for _, id := range []string{"one", "another"} {
		c, err := kfake.NewCluster(kfake.NumBrokers(2), kfake.ClusterID(id))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		addresses = append(addresses, c.ListenAddrs()...)
	}
	hf(t, "", "cluster", "health", "-b", strings.Join(addresses[:2], ",")).want(t, 0)
	hf(t, "", "cluster", "health", "-b", strings.Join(addresses[1:3], ",")).want(t, 10, "belong to different clusters")
}
