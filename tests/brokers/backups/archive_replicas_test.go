package backups_test

import (
	"testing"

	"holdfast/internal/copying/archivecall"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// After a recovery from one surviving broker, a topic has one replica until new brokers join. A restore point of
// that time must record the original replication factor, or a restored topic would keep a single replica forever.
func TestArchive_APointKeepsTheReplicationFactorOfBeforeARecovery(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 3)
		v.Topic("orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 3)
		for i, b := range v.Brokers {
			b.PowerCut(uint64(i))
		}
		survivor := v.Brokers[0]
		_, err := survivor.RecoverCluster()
		v.Must(err)
		v.Must(survivor.Start(t.Context()))
		v.Await("the archive is claimed", func() bool {
			_, err := v.Try(archivecall.Call{Kind: archivecall.Claim})
			return err == nil
		})
		shown := v.Call(archivecall.Call{Kind: archivecall.Show, Choice: archivecall.Choice{Point: v.Point().Point}})
		if got := shown.Topics[0].Replicas; got != 3 {
			t.Errorf("the point has orders with %d replicas, want 3", got)
		}
	})
}
