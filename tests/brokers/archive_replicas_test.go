package brokers_test

import (
	"testing"

	"holdfast/internal/copying/archivecall"
)

// After a recovery from one surviving broker, a topic has one replica until new brokers join. A restore point of
// that time must record the original replication factor, or a restored topic would keep a single replica forever.
func TestArchive_APointKeepsTheReplicationFactorOfBeforeARecovery(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 3)
		v.topic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 3)
		for i, b := range v.boxes {
			b.powerCut(uint64(i))
		}
		survivor := v.boxes[0]
		_, err := survivor.foundAnew()
		v.must(err)
		v.must(survivor.start(t.Context()))
		v.eventually("the archive is claimed", func() bool {
			_, err := v.try(archivecall.Call{Kind: archivecall.Claim})
			return err == nil
		})
		shown := v.call(archivecall.Call{Kind: archivecall.Show, Choice: archivecall.Choice{Point: v.point().Point}})
		if got := shown.Topics[0].Replicas; got != 3 {
			t.Errorf("the point has orders with %d replicas, want 3", got)
		}
	})
}
