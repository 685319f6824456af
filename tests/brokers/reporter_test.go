package brokers_test

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/admin"
)

// reportOf requests an admin route of the cluster member `member` through the Kafka client port.
func reportOf(t *testing.T, via kmsg.Requestor, member kafka.BrokerID, route string) (body []byte, err error) {
	t.Helper()
	settle()
	q := kmsg.NewPtrDescribeClusterRequest()
	q.UnknownTags.Set(wire.RouteTag, kbin.AppendCompactString(nil, route))
	q.UnknownTags.Set(wire.MemberTag, kbin.AppendInt32(nil, int32(member)))
	answer, err := q.RequestWith(context.Background(), via)
	if err != nil {
		t.Fatal(err)
	}
	answer.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == wire.ReportTag {
			body = (&kbin.Reader{Src: value}).CompactBytes()
		}
	})
	return body, kerr.ErrorForCode(answer.ErrorCode)
}

func statusOf(t *testing.T, via kmsg.Requestor, member kafka.BrokerID) (s admin.BrokerStatus) {
	t.Helper()
	body, err := reportOf(t, via, member, "/v1/status")
	if err == nil {
		err = json.Unmarshal(body, &s)
	}
	if err != nil {
		t.Fatalf("the status of %d: %v", member, err)
	}
	return s
}

// checkOf returns the member's health check with the given name, or the zero value if that check reports nothing.
func checkOf(t *testing.T, c *kgo.Client, member kafka.BrokerID, name string) admin.CheckStatus {
	t.Helper()
	for _, check := range statusOf(t, c.Broker(int(member)), member).Checks {
		if check.Name == name && check.Reason != "" {
			return check
		}
	}
	return admin.CheckStatus{}
}

// Every member's status must be available through any broker, even though no member has an admin listener and one
// is a dedicated controller.
func TestReport_EveryMemberAnswersThroughAnyBroker(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 2101, 3)
		f.boxes[2].role = "controller"
		f.startAll()
		defer f.stopAll()
		c := f.client(kgo.SeedBrokers(f.boxes[0].address()))
		defer c.Close()
		f.createTopic(c, "orders", 1, 2)
		via := c.Broker(1)
		for _, b := range f.boxes {
			s := statusOf(t, via, b.id)
			if s.Broker != b.id || len(s.Checks) == 0 || len(s.Members) != 3 || s.Members[2].Broker {
				t.Errorf("member %d says %+v", b.id, s)
			}
		}
		if body, err := reportOf(t, via, 2, "/v1/partitions?topic=orders"); err != nil || !strings.Contains(string(body), `"orders"`) {
			t.Errorf("the partitions of broker 2: %s, %v", body, err)
		}
		for _, route := range []string{"/metrics", "/debug/pprof/", "/v1/../debug/pprof/", "/v1/none", "/v1/%", "handshake"} {
			if body, err := reportOf(t, via, 2, route); err == nil {
				t.Errorf("%s is answered: %s", route, body)
			}
		}
		if _, err := reportOf(t, via, 9, "/v1/status"); err != kerr.BrokerIDNotRegistered {
			t.Errorf("a member that does not exist: %v", err)
		}
		f.boxes[2].kill(1)
		if body, err := reportOf(t, via, 3, "/v1/status"); err == nil {
			t.Errorf("a dead controller answers: %s", body)
		}
	})
}

// Reports on the client port need the Describe permission on the cluster, as the admin listener does.
func TestReport_NeedsTheRightToDescribeTheCluster(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 2102, 2, "super.users", "User:ANONYMOUS")
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.setMode(c, "enforce")
		statusOf(t, c.Broker(1), 2)
		f.stopAll()
		f.extra = []config.Setting{setting("super.users", "User:root")}
		f.startAll()
		c = f.client()
		defer c.Close()
		for _, b := range f.boxes {
			if body, err := reportOf(t, c.Broker(1), b.id, "/v1/status"); err != kerr.ClusterAuthorizationFailed || len(body) > 0 {
				t.Errorf("of member %d a stranger gets %s, %v", b.id, body, err)
			}
		}
	})
}

// A voter that is unregistered must be replaced at once, and not after the five minutes allowed for a voter that
// may come back.
func TestVoters_OneThatIsRemovedHandsOverAtOnce(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 2103, 4)
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.awaitVoting(c, 1, 2, 3)
		if err := f.boxes[0].stop(); err != nil {
			t.Fatal(err)
		}
		<-time.After(10 * time.Second)
		f.awaitVoting(c, 1, 2, 3)
		q := kmsg.NewPtrUnregisterBrokerRequest()
		q.BrokerID = 1
		if answer, err := q.RequestWith(context.Background(), c.Broker(2)); err != nil || answer.ErrorCode != 0 {
			t.Fatal(answer, err)
		}
		<-time.After(3 * time.Second)
		for _, v := range f.voters(c) {
			if v.ReplicaID == 1 {
				t.Error("the broker that was removed still votes")
			}
		}
		f.awaitVoting(c, 2, 3, 4)
	})
}
