package broker_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

func TestFailed_AnInSyncReplicaTakesOver(t *testing.T) {
	inBubble(t, func(r *rig) {
		failed, outdated := r.create("failed", "1", self, 2, 3), r.create("outdated", "1", self, 2, 3)
		r.partition(failed).Failed(errors.New("broken"))
		r.partition(outdated).Failed(fmt.Errorf("restored: %w", partition.ErrMetadataOlder))
		<-time.After(3 * time.Second)
		synctest.Wait()
		if state := r.state(failed); state.Leader == self || state.Leader == kafka.NoBroker || state.InSync(self) {
			t.Errorf("leader %d and ISR %v, want both without the failed replica", state.Leader, state.ISR)
		}
		if leader := r.state(outdated).Leader; leader != self {
			t.Errorf("broker %d was elected from the ISR of outdated metadata", leader)
		}
	})
}
