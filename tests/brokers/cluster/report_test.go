package cluster_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
)

// Every member's status must be available through any broker, even though no member has an admin listener and one
// is a dedicated controller.
func TestReport_EveryMemberAnswersThroughAnyBroker(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 3, Seed: 2101})
		f.Brokers[2].Roles = "controller"
		f.StartAll()
		c := f.Client(kgo.SeedBrokers(f.Brokers[0].Address()))
		f.CreateTopic(c, "orders", 1, 2)
		via := c.Broker(1)
		for _, b := range f.Brokers {
			s := brokertest.StatusOf(t, via, b.ID)
			if s.Broker != b.ID || len(s.Checks) == 0 || len(s.Members) != 3 || s.Members[2].Broker {
				t.Errorf("member %d says %+v", b.ID, s)
			}
		}
		if body, err := brokertest.ReportOf(t, via, 2, "/v1/partitions?topic=orders"); err != nil ||
			!strings.Contains(string(body), `"orders"`) {
			t.Errorf("the partitions of broker 2: %s, %v", body, err)
		}
		for _, route := range []string{"/metrics", "/debug/pprof/", "/v1/../debug/pprof/", "/v1/none", "/v1/%", "handshake"} {
			if body, err := brokertest.ReportOf(t, via, 2, route); err == nil {
				t.Errorf("%s is answered: %s", route, body)
			}
		}
		for member := range kafka.BrokerID(2) { // The first member answers itself, and relays the answer of the second.
			_, err := brokertest.ReportOf(t, via, member+1, "/v1/none")
			if !errors.Is(err, kerr.UnsupportedVersion) {
				t.Errorf("an unknown route of member %d = %v, want UNSUPPORTED_VERSION", member+1, err)
			}
		}
		if _, err := brokertest.ReportOf(t, via, 9, "/v1/status"); err != kerr.BrokerIDNotRegistered {
			t.Errorf("a member that does not exist: %v", err)
		}
		f.Brokers[2].Kill(1)
		if body, err := brokertest.ReportOf(t, via, 3, "/v1/status"); err == nil {
			t.Errorf("a dead controller answers: %s", body)
		}
	})
}

// Reports on the client port need the Describe permission on the cluster, as the admin listener does.
func TestReport_NeedsTheRightToDescribeTheCluster(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 2, Seed: 2102, Settings: []string{"super.users", "User:ANONYMOUS"}})
		c := f.Client()
		f.SetSecurityMode(c, "enforce")
		brokertest.StatusOf(t, c.Broker(1), 2)
		f.StopAll()
		f.Settings = []config.Setting{brokertest.Setting("super.users", "User:root")}
		f.StartAll()
		c = f.Client()
		for _, b := range f.Brokers {
			if body, err := brokertest.ReportOf(t, c.Broker(1), b.ID, "/v1/status"); err != kerr.ClusterAuthorizationFailed ||
				len(body) > 0 {
				t.Errorf("of member %d a stranger gets %s, %v", b.ID, body, err)
			}
		}
	})
}

// A voter that is unregistered must be replaced at once, and not after the five minutes allowed for a voter that
// may come back.
func TestVoters_OneThatIsRemovedHandsOverAtOnce(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 4, Seed: 2103})
		c := f.Client()
		f.AwaitVoterIDs(c, 1, 2, 3)
		if err := f.Brokers[0].Stop(); err != nil {
			t.Fatal(err)
		}
		<-time.After(10 * time.Second)
		f.AwaitVoterIDs(c, 1, 2, 3)
		q := kmsg.NewPtrUnregisterBrokerRequest()
		q.BrokerID = 1
		if answer, err := q.RequestWith(context.Background(), c.Broker(2)); err != nil || answer.ErrorCode != 0 {
			t.Fatal(answer, err)
		}
		<-time.After(3 * time.Second)
		for _, v := range f.Voters(c) {
			if v.ReplicaID == 1 {
				t.Error("the broker that was removed still votes")
			}
		}
		f.AwaitVoterIDs(c, 2, 3, 4)
	})
}
