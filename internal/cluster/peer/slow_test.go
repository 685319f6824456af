package peer_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/wire"
)

// TestPeers_ASlowBrokerIsNotDead: a broker whose disk is slow answers after seconds. That a
// connection to it is new says nothing against any of them.
func TestPeers_ASlowBrokerIsNotDead(t *testing.T) {
	for _, purpose := range []peer.Purpose{peer.Raft, peer.Control, peer.Data} {
		t.Run(purpose.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := env.NewTest(1)
				a := start(t, network, 1, x, secretOf(1))
				start(t, network, 2, x, secretOf(1))
				a.peers.SetAddress(2, "b2:9092")
				ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
				defer cancel()
				time.AfterFunc(time.Millisecond, func() { // another connection to it is made
					other := wire.NewFoundingProbeRequest()
					a.peers.For(2, peer.Pull).Post(wire.KeyFoundingProbe, 0, &other, nil)
				})
				var out wire.SubmitCommandResponse
				if err := a.peers.For(2, purpose).Do(ctx, wire.KeySubmitCommand, 0, &wire.SubmitCommandRequest{TimeoutMillis: 2_900, Command: []byte("wait")}, &out); err != nil {
					t.Errorf("the first question is not answered: %v", err)
				}
				if len(a.losses()) > 0 {
					t.Errorf("losses %v", a.losses())
				}
			})
		})
	}
}
