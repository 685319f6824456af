package node

import (
	"context"

	"holdfast/internal/platform/clock"
	"holdfast/internal/serving/admin"
)

// traffic is zero while the broker starts. It looks at no partition.
func (n *Node) traffic() admin.Traffic {
	if !n.built.Load() {
		return admin.Traffic{}
	}
	totals, disk := &n.broker.Totals, n.dir.Stats()
	return admin.Traffic{Started: n.started.UnixMilli(), Up: n.o.Env.Clock.Since(n.started).Milliseconds(),
		RecordsIn: totals.RecordsIn.Load(), BytesIn: totals.BytesIn.Load(), BytesOut: totals.BytesOut.Load(),
		Flushes: disk.Rounds.Load(), FlushMicros: disk.Nanoseconds.Load() / 1000, Acks: n.api.Stats().Acks.Read()}
}

// keepTraffic also runs on a broker without a console: that of another broker plots the whole cluster.
func (n *Node) keepTraffic(ctx context.Context) {
	for clock.Wait(ctx, n.o.Env.Clock, admin.TrafficStep, nil) {
		n.trafficLog.Add(n.traffic())
	}
}
