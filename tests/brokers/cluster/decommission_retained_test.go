package cluster_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/config"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func TestDecommission_ABrokerThatRetainsReplicasStaysWhileItIsDown(t *testing.T) {
	ends := map[string]func(fixture.ScalingCluster){
		"its files are gone": func(g fixture.ScalingCluster) {
			g.SetForAll(g.Admin, config.MoveRateKey, "100000000")
			g.Must(g.Brokers[3].Start(g.T.Context()))
			<-time.After(time.Minute)
			g.Brokers[3].Kill(2)
		},
		"it is unregistered": func(g fixture.ScalingCluster) {
			answer := brokertest.Request[*kmsg.UnregisterBrokerResponse](g.T, g.Admin, &kmsg.UnregisterBrokerRequest{BrokerID: 4})
			if answer.ErrorCode != 0 {
				g.T.Fatalf("unregister: error code %d", answer.ErrorCode)
			}
		},
	}
	for name, end := range ends {
		t.Run(name, func(t *testing.T) {
			fixture.WithScalingCluster(t, 68, 4, func(g fixture.ScalingCluster) {
				g.SetVoters(g.Admin, "1,2,3")
				g.CreateOn(g.Admin, "orders", 1, "1", 1, 2, 4)
				g.SetForAll(g.Admin, config.MoveRateKey, "1024") // Broker 4 reads the other replicas at this rate.
				for range 3 {
					g.Must(g.Admin.ProduceSync(g.T.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 900_000)}).FirstErr())
				}
				g.Reassign(kadm.NewClient(g.Admin), "orders", 1, 2)
				g.MustIntend(wire.IntentDecommission, 4)
				<-time.After(5 * time.Second)
				g.Brokers[3].Kill(1)
				<-time.After(time.Minute)
				wantWarning(g, "broker 4 is decommissioned and down, but keeps")
				end(g)
				g.AwaitPlan("broker 4 is removed", func(s reassignment.Status) bool { return len(s.Retired) == 1 })
			})
		})
	}
}

func TestDecommission_NoRecordIsGivenUpThatALeavingBrokerMayHave(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f, c, good, corrupt := oneGoodCopy(t)
		f.Reassign(kadm.NewClient(c), "orders", corrupt...)
		<-time.After(time.Minute)
		fixture.ScalingCluster{Cluster: f, Admin: c}.MustIntend(wire.IntentDecommission, good.ID)
		<-time.After(5 * time.Second)
		f.Must(good.Stop())
		<-time.After(20 * time.Second)
		text := brokertest.RecoverOrders(t, c, int32(f.Leader(c, "orders", 0).ID), "two disks", true)
		if !strings.Contains(text, "is down, and keeps the files") {
			t.Errorf("topic recover answers %q, want a refusal that names the leaving broker", text)
		}
	})
}
