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

// usageEvery is how often brokers send each other their clients' quota usage.
const usageEvery = time.Second

// broadcastQuotaUsage periodically sends this broker's quota usage to the other live brokers, so that quotas apply
// to the whole cluster. Nothing is sent while no quota is in use. A lost report is not retried, because the next
// report replaces it.
func (n *Node) broadcastQuotaUsage(ctx context.Context) {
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
