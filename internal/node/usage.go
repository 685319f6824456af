package node

import (
	"context"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/wire"
)

// usageEvery is how often brokers tell each other what clients get of their quotas.
const usageEvery = time.Second

// tellUsage lets quotas hold for the whole cluster. Where nobody uses any, nothing is sent. A
// report that does not arrive is replaced by the next.
func (n *Node) tellUsage(ctx context.Context) {
	for n.wait(ctx, clock.ToNext(n.o.Env.Clock, usageEvery)) == nil {
		live := slices.DeleteFunc(n.quorum.Image().Hosts(), func(b *meta.Broker) bool { return !b.IsLive() })
		report := n.api.Usage(len(live))
		if report == nil {
			continue
		}
		for _, b := range live {
			if b.ID != n.dir.Identity().NodeID {
				n.peers.For(b.ID, peer.Control).Post(wire.KeyReportUsage, 0, report, nil)
			}
		}
	}
}
