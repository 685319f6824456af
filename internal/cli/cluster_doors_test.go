package cli_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/report"
)

// pair is a fake cluster of brokers 0 and 7. Metadata responses list only broker 0.
type pair struct {
	statusCluster
	receiver int32 // the broker that responds at broker 0's address
	statuses map[int32]*report.BrokerStatus
	modes    map[int32]string
}

func newPair(other report.Member) *pair {
	p := &pair{statuses: map[int32]*report.BrokerStatus{}, modes: map[int32]string{}}
	p.voters = []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{{ReplicaID: 0, LogEndOffset: 9}}
	other.ID = 7
	for _, id := range []int32{0, 7} {
		p.statuses[id] = &report.BrokerStatus{Broker: kafka.BrokerID(id), ClusterID: "cluster",
			Checks: []report.CheckStatus{{Name: "serving", OK: true}}, Members: []report.Member{{ID: 0, Broker: true}, other}}
	}
	p.onPort = func(q *kmsg.DescribeClusterRequest, out *kmsg.DescribeClusterResponse) {
		route, member := "", int32(-1)
		q.UnknownTags.Each(func(tag uint32, value []byte) {
			if r := (&kbin.Reader{Src: value}); tag == wire.RouteTag {
				route = r.CompactString()
			} else {
				member = r.Int32()
			}
		})
		if member < 0 {
			member = p.receiver
		}
		body, _ := json.Marshal(map[string]any{"/v1/status": p.statuses[member], // plain structs always marshal
			"/v1/access":     report.AccessStatus{Broker: kafka.BrokerID(member), Mode: p.modes[member]},
			"/v1/partitions": report.PartitionStatuses{Partitions: p.reported()}}[route])
		out.UnknownTags.Set(wire.ReportTag, kbin.AppendCompactBytes(nil, body))
	}
	return p
}

func TestHealth_AnAddressThatLeadsToAnotherBroker(t *testing.T) {
	t.Parallel()
	p := newPair(report.Member{})
	p.receiver = 7
	hf(t, "", "cluster", "health", "-b", p.start(t)).want(t, 10, "- broker 0 tells clients to connect to", "but broker 7 answers there")
	p = newPair(report.Member{})
	p.statuses[0].ClusterID = "another"
	hf(t, "", "cluster", "health", "-b", p.start(t)).want(t, 10, "but a broker of another cluster answers there")
}

// A dead bootstrap address is a problem even if the command connects through the profile, because clients of that
// address cannot.
func TestHealth_AListenerThatIsGone(t *testing.T) {
	t.Parallel()
	_, addr := fake(t, "t")
	const gone = "127.0.0.1:1"
	home := t.TempDir()
	run := func(args ...string) result {
		c := newCall("")
		c.env = []string{"HOME=" + home}
		return result{c.run(t, args...), c.out.String(), c.err.String()}
	}
	run("profile", "create", "both", "-b", addr+","+gone).want(t, 0)
	run("cluster", "health", "-b", gone).want(t, 10, "- nothing answers at "+gone)
	run("cluster", "health", "-b", addr).want(t, 0)
}

func TestHealth_ABrokerWithoutTheListener(t *testing.T) {
	t.Parallel()
	p := newPair(report.Member{Broker: true})
	p.topics = []kmsg.MetadataResponseTopic{topicOf("t",
		kmsg.MetadataResponseTopicPartition{Leader: -1, Replicas: []int32{7, 0}, ISR: []int32{7, 0}})}
	p.partitions = []report.PartitionStatus{{Topic: "t", Leader: 7, Leading: true, MinISR: 2}}
	r := hf(t, "", "cluster", "health", "-b", p.start(t)).want(t, 10, "2 broker", "0 without a leader",
		"- broker 7 does not have the listener that this command uses")
	if strings.Contains(r.out, "no leader") {
		t.Errorf("the partition has a leader: %s", r.out)
	}
}

func TestHealth_NamesFilesThatDifferOnAccess(t *testing.T) {
	t.Parallel()
	p := newPair(report.Member{})
	p.statuses[0].AccessSettings = map[string]string{"super.users": "digest-a", "authorizer.class.name": "set"}
	p.statuses[7].AccessSettings = map[string]string{"super.users": "digest-b", "authorizer.class.name": "set"}
	r := hf(t, "", "cluster", "health", "-b", p.start(t)).want(t, 0,
		"! access settings: the brokers' files differ in super.users: one value on broker 0, another on broker 7")
	if strings.Contains(r.out, "digest") || strings.Contains(r.out, "authorizer") {
		t.Errorf("too much: %s", r.out)
	}
}

func TestACLReport_FailsWhereOnlySomeBrokersEnforce(t *testing.T) {
	t.Parallel()
	cases := map[string]map[int32]string{"broker 7 is": {0: "enforce", 7: "off"}, "broker 0 is": {0: "observe", 7: "enforce"}}
	for open, modes := range cases {
		p := newPair(report.Member{Broker: true})
		p.modes = modes
		if r := hf(t, "", "acl", "report", "-b", p.start(t)).want(t, 1, open+" open"); strings.Contains(r.out, "are enforced") {
			t.Errorf("%v: %s", modes, r.out)
		}
	}
}

// overdue is a clock whose Since always returns one hour.
type overdue struct{ unhurried }

func (overdue) Since(time.Time) time.Duration { return time.Hour }

// The broker that describes the topics lags behind another broker's metadata. The health check waits for it, and
// reports the lag on timeout.
func TestHealth_WaitsForABrokerThatLacksAChange(t *testing.T) {
	t.Parallel()
	lagging := func(looks int) string {
		p := newPair(report.Member{Broker: true})
		p.registered = []kmsg.DescribeClusterResponseBroker{{NodeID: 7, Host: "127.0.0.1", Port: 1}}
		p.statuses[0].Ready, p.statuses[0].Quorum = true, report.QuorumStatus{Committed: 9, Applied: 8}
		p.statuses[7].Ready, p.statuses[7].Quorum = true, report.QuorumStatus{Committed: 9, Applied: 9}
		answer := p.onPort
		p.onPort = func(q *kmsg.DescribeClusterRequest, out *kmsg.DescribeClusterResponse) {
			if looks--; looks == 0 {
				p.statuses[0].Quorum.Applied = 9
				p.topics = []kmsg.MetadataResponseTopic{topicOf("t", replicated(0, 0, 1))}
			}
			answer(q, out)
		}
		return p.start(t)
	}
	hf(t, "", "cluster", "health", "-b", lagging(6)).want(t, 10, "1 with a replica not in sync")
	c := newCall("")
	c.clock = overdue{}
	result{c.run(t, "cluster", "health", "-b", lagging(-1)), c.out.String(), c.err.String()}.
		want(t, 10, "- broker 0 has not applied the newest changes of metadata")
}

// A broker that is in the members' status reports but not yet in the Metadata response is counted.
func TestHealth_CountsABrokerThatHasJustJoined(t *testing.T) {
	t.Parallel()
	p := newPair(report.Member{Broker: true})
	p.registered = []kmsg.DescribeClusterResponseBroker{{NodeID: 7, Host: "127.0.0.1", Port: 1}}
	hf(t, "", "cluster", "health", "-b", p.start(t)).want(t, 0, "healthy: 2 broker")
}
