package cluster_test

import (
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/brokertest"
)

// The only voter is restored from a backup after which only records were written, so both brokers have the same
// metadata. The follower must report that its leader lacks records.
func TestCopies_AReplicaSaysThatItsRestoredLeaderLacksRecords(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 2, Seed: 3420, AdminListeners: true})
		voter, observer := f.Brokers[0], f.Brokers[1]
		c := f.Client()
		f.CreateTopic(c, "orders", 2, 2)
		led := int32(0)
		if f.Leader(c, "orders", led) != voter {
			led = 1
		}
		f.Produce(c, "orders", led, 0, 10)
		<-time.After(5 * time.Second)
		backup := voter.CopyDisk()
		f.Produce(c, "orders", led, 10, 20)
		<-time.After(5 * time.Second)
		voter.Kill(1)
		observer.Kill(2)
		voter.RestoreDisk(backup)
		if err := startFor(time.Minute, voter)[0]; err != nil {
			t.Fatal(err)
		}
		f.StartAll()
		<-time.After(10 * time.Second)
		if _, said := observer.Get("/v1/status"); !strings.Contains(said, "from offset 10") || !strings.Contains(said, "only copy") {
			t.Errorf("the intact broker says %s", said)
		}

		f.StopAll()
		if _, err := observer.RecoverCluster(); err != nil {
			t.Fatal(err)
		}
		voter.Env = f.World.Host(voter.Host, 3499)
		f.StartAll()
		f.ReadAll("orders", led, 20)
	})
}
