package cluster_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func TestLastCopy_FewerReplicasDoNotDropTheOnlyGoodOne(t *testing.T) {
	for _, isLost := range []bool{false, true} {
		brokertest.Bubble(t, func(t *testing.T) {
			var good int32
			var corrupt []int32
			f, c, leader := fixture.StartCorrupted(t, 64, func(leader *brokertest.Broker, held []int32) []int32 {
				good = int32(leader.ID)%3 + 1
				corrupt = slices.DeleteFunc(held, func(id int32) bool { return id == good })
				return corrupt
			})
			defer f.StopAll()
			defer c.Close()
			f.Brokers[good-1].Kill(1)
			f.AwaitISR(c, "orders", 0, 2)
			f.ReadAll("orders", 0, 5)
			f.WantUnreadable("orders", 5)
			f.WantRemovalRefused(c, corrupt...)
			want := brokertest.Numbers(0, 20)
			if isLost {
				f.ForceRemoveReplicas(c, leader, corrupt...)
				if text := brokertest.RecoverOrders(t, c, int32(leader.ID), "three disks", true); text != "0 offset 5" {
					t.Fatalf("it does not go on: %s", text)
				}
				want = slices.Delete(want, 5, 6)
				<-time.After(time.Minute)
			} else if err := f.Brokers[good-1].Start(t.Context()); err != nil {
				t.Fatal(err)
			} else {
				<-time.After(time.Minute)
				f.Reassign(kadm.NewClient(c), "orders", corrupt...)
			}
			brokertest.WantValues(t, f.ReadAll("orders", 0, len(want)), want)
		})
	}
}
