package cli_test

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
	"holdfast/tests/harness/sizetest"
)

// statusCluster is a fake cluster whose brokers report the status that the test sets.
type statusCluster struct {
	status     report.BrokerStatus
	partitions []report.PartitionStatus
	access     report.AccessStatus
	controller int32
	registered []kmsg.DescribeClusterResponseBroker // the fenced brokers
	voters     []kmsg.DescribeQuorumResponseTopicPartitionReplicaState
	topics     []kmsg.MetadataResponseTopic
	// listed replaces the brokers in the metadata, which otherwise has only this one, as broker 0.
	listed []kmsg.MetadataResponseBroker
	// onPort serves status requests on the client port. If it is nil, only the admin listener does.
	onPort func(*kmsg.DescribeClusterRequest, *kmsg.DescribeClusterResponse)
}

// reported completes s.partitions from the metadata, because a real broker reports each of its replicas with its ISR.
func (s *statusCluster) reported() []report.PartitionStatus {
	list := slices.Clone(s.partitions)
	for _, t := range s.topics {
		for _, p := range t.Partitions {
			index := kafka.PartitionIndex(p.Partition)
			at := slices.IndexFunc(list, func(x report.PartitionStatus) bool { return x.Topic == *t.Topic && x.Index == index })
			if at < 0 {
				at, list = len(list), append(list, report.PartitionStatus{Topic: *t.Topic, Index: index})
			}
			if list[at].ISR == nil {
				list[at].Replicas, list[at].ISR = ops.BrokerIDs(p.Replicas), ops.BrokerIDs(p.ISR)
			}
		}
	}
	return list
}

func (s *statusCluster) start(t *testing.T) string {
	t.Helper()
	adminServer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var answer any = s.status
		if r.URL.Path == "/v1/partitions" {
			answer = report.PartitionStatuses{Partitions: s.reported()}
		}
		if r.URL.Path == "/v1/access" {
			answer = s.access
		}
		_ = json.NewEncoder(w).Encode(answer)
	}))
	t.Cleanup(adminServer.Close)
	c, addr := fake(t)
	control := func(key kmsg.Key, answer func(req kmsg.Request, out kmsg.Response)) {
		c.ControlKey(int16(key), func(req kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			out := req.ResponseKind()
			answer(req, out)
			return out, nil, true
		})
	}
	control(kmsg.Metadata, func(_ kmsg.Request, out kmsg.Response) {
		m := out.(*kmsg.MetadataResponse)
		host, port := hostPort(t, addr)
		id := "cluster"
		m.ClusterID, m.ControllerID, m.Topics = &id, s.controller, s.topics
		m.Brokers = []kmsg.MetadataResponseBroker{{NodeID: 0, Host: host, Port: port}}
		if s.listed != nil {
			m.Brokers = s.listed
		}
	})
	control(kmsg.DescribeCluster, func(req kmsg.Request, out kmsg.Response) {
		out.(*kmsg.DescribeClusterResponse).Brokers = s.registered
		out.(*kmsg.DescribeClusterResponse).ClusterAuthorizedOperations = 1 << kmsg.ACLOperationDescribe
		if q := req.(*kmsg.DescribeClusterRequest); s.onPort != nil && q.UnknownTags.Len() > 0 {
			s.onPort(q, out.(*kmsg.DescribeClusterResponse))
		}
	})
	control(kmsg.DescribeConfigs, func(req kmsg.Request, out kmsg.Response) {
		for _, r := range req.(*kmsg.DescribeConfigsRequest).Resources {
			x := kmsg.DescribeConfigsResponseResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName}
			key, value := "min.insync.replicas", "2"
			if r.ResourceType == kmsg.ConfigResourceTypeBroker {
				key, value = "admin.listen", adminServer.Listener.Addr().String()
			}
			x.Configs = []kmsg.DescribeConfigsResponseResourceConfig{{Name: key, Value: &value, Source: kmsg.ConfigSourceDefaultConfig}}
			out.(*kmsg.DescribeConfigsResponse).Resources = append(out.(*kmsg.DescribeConfigsResponse).Resources, x)
		}
	})
	control(kmsg.DescribeQuorum, func(_ kmsg.Request, out kmsg.Response) {
		of := kmsg.DescribeQuorumResponseTopic{Partitions: []kmsg.DescribeQuorumResponseTopicPartition{
			{LeaderID: s.controller, HighWatermark: 9, CurrentVoters: s.voters},
		}}
		out.(*kmsg.DescribeQuorumResponse).Topics = []kmsg.DescribeQuorumResponseTopic{of}
		for _, v := range s.voters {
			if v.ReplicaID != removed {
				l := kmsg.DescribeQuorumResponseNodeListener{Host: "127.0.0.1", Port: 1}
				out.(*kmsg.DescribeQuorumResponse).Nodes = append(out.(*kmsg.DescribeQuorumResponse).Nodes,
					kmsg.DescribeQuorumResponseNode{NodeID: v.ReplicaID, Listeners: []kmsg.DescribeQuorumResponseNodeListener{l}})
			}
		}
	})
	alsoKnows(c, kmsg.DescribeQuorum)
	return addr
}

// alsoKnows makes a fake cluster advertise the API `key` in its ApiVersions response.
func alsoKnows(c *kfake.Cluster, key kmsg.Key) {
	c.ControlKey(int16(kmsg.ApiVersions), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		out := req.ResponseKind().(*kmsg.ApiVersionsResponse)
		for k := range int16(kmsg.MaxKey) {
			if r := kmsg.RequestForKey(k); r != nil && (k < 50 || k == int16(key) || k == int16(kmsg.DescribeCluster)) {
				out.ApiKeys = append(out.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: k, MaxVersion: r.MaxVersion()})
			}
		}
		return out, nil, true
	})
}

func hostPort(t *testing.T, addr string) (string, int32) {
	t.Helper()
	host, port, err := net.SplitHostPort(addr)
	n, err2 := strconv.Atoi(port)
	if err != nil || err2 != nil {
		t.Fatal(addr, err, err2)
	}
	return host, int32(n)
}

// removed is the ID of a controller that has no address.
const removed = 12

func topicOf(name string, partitions ...kmsg.MetadataResponseTopicPartition) kmsg.MetadataResponseTopic {
	for i := range partitions {
		partitions[i].Partition = int32(i)
	}
	return kmsg.MetadataResponseTopic{Topic: &name, Partitions: partitions}
}

func replicated(leader int32, isr ...int32) kmsg.MetadataResponseTopicPartition {
	return kmsg.MetadataResponseTopicPartition{Leader: leader, Replicas: []int32{0, 1, 2}, ISR: isr}
}

// The test compares the output of `cluster health` for every kind of problem with golden files, in human-readable
// and machine-readable form.
func TestGolden_Health(t *testing.T) {
	sizetest.Slow(t)
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	_, silentPort := hostPort(t, silent.Addr().String())
	many := make([]kmsg.MetadataResponseTopicPartition, 12)
	for i := range many {
		many[i] = replicated(0, 0, 2)
	}
	voter := func(id int32, at int64) kmsg.DescribeQuorumResponseTopicPartitionReplicaState {
		return kmsg.DescribeQuorumResponseTopicPartitionReplicaState{ReplicaID: id, LogEndOffset: 9, LastFetchTimestamp: at}
	}
	quorum := report.QuorumStatus{Leader: 0, Voters: []kafka.BrokerID{0, 1, 2}}
	well := statusCluster{
		status: report.BrokerStatus{Quorum: quorum, Checks: []report.CheckStatus{{Name: "serving", OK: true}}},
		voters: []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{voter(0, 90_000)},
		topics: []kmsg.MetadataResponseTopic{topicOf("orders",
			kmsg.MetadataResponseTopicPartition{Replicas: []int32{0, 0}, ISR: []int32{0, 0}})},
	}
	growing := well
	growing.topics = []kmsg.MetadataResponseTopic{topicOf("grows", replicated(0, 0), replicated(0, 0))}
	growing.partitions = []report.PartitionStatus{{Topic: "grows", Index: 1, Leading: true, MinISR: 1}}
	ill := statusCluster{
		status: report.BrokerStatus{Quorum: quorum, Checks: []report.CheckStatus{
			{Name: "serving", OK: true}, {Name: "logs", OK: true, Damage: true, Reason: "1 partition could not\x1b be opened"},
			{Name: "unsafe setting", OK: true, Reason: "acks.policy=allow"},
		}},
		registered: []kmsg.DescribeClusterResponseBroker{
			{NodeID: 5, Host: "127.0.0.1", Port: 1, IsFenced: true}, {NodeID: 6, Host: "127.0.0.1", Port: silentPort, IsFenced: true},
			{NodeID: 7, IsFenced: true},
		},
		voters: []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{voter(0, 90_000), voter(11, 80_000), voter(removed, -1)},
		topics: []kmsg.MetadataResponseTopic{
			topicOf("orders", replicated(-1, 1), replicated(0, 0), replicated(0, 0, 2), replicated(0, 0, 1, 2)),
			topicOf("many", many...), topicOf("well", replicated(0, 0, 2))},
		partitions: []report.PartitionStatus{{Topic: "orders", Index: 2, Leading: true, Suspended: true, MinISR: 2}},
	}
	cut := well
	cut.status.Quorum.Leader = kafka.NoBroker
	cut.status.Checks = []report.CheckStatus{{Name: "disk space", Reason: "the broker takes no writes"}}
	text := ""
	for _, x := range []struct {
		name   string
		is     statusCluster
		format string
	}{{"well", well, "json"}, {"growing", growing, "text"}, {"ill", ill, "text"}, {"ill", ill, "json"}, {"cut off", cut, "text"}} {
		r := hf(t, "", "cluster", "health", "-O", x.format, "-b", x.is.start(t))
		text += fmt.Sprintf("== %s\n%sstatus %d\n\n", x.name, normal(r.out), r.code)
	}
	golden(t, "health", text)
}
