package node

import (
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
)

func TestStart_NobodyIsSentToARecoveryWhileAControllerLeads(t *testing.T) {
	for leader, want := range map[kafka.BrokerID]bool{kafka.NoBroker: true, 0: false, 1: false} {
		if said := startWaitsFor(leader); strings.Contains(said, "cluster recover") != want {
			t.Errorf("leader %d: %s", leader, said)
		}
	}
}
