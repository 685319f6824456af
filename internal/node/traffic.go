package node

import (
	"context"

	"holdfast/internal/platform/clock"
	"holdfast/internal/serving/report"
)

// traffic returns the broker's throughput counters without touching any partition. It returns zero values while the
// broker is starting.
func (n *Node) traffic() report.Traffic {
	if !n.built.Load() {
		return report.Traffic{}
	}
	totals, disk := &n.broker.Totals, n.dir.Stats()
	return report.Traffic{Started: n.started.UnixMilli(), Up: n.o.Env.Clock.Since(n.started).Milliseconds(),
		RecordsIn: totals.RecordsIn.Load(), BytesIn: totals.BytesIn.Load(), BytesOut: totals.BytesOut.Load(),
		Flushes: disk.Rounds.Load(), FlushMicros: disk.Nanoseconds.Load() / 1000, Acks: n.requests.Produce.Fine()}
}

// sampleTraffic periodically records the throughput counters for the console's charts. It also runs on brokers
// without a console, because another broker's console charts the whole cluster. The same timer feeds the load meter
// and the users' rates, and ends the latency series of removed brokers.
func (n *Node) sampleTraffic(ctx context.Context) {
	n.sampleLoad()
	for clock.Wait(ctx, n.o.Env.Clock, report.TrafficStep, nil) {
		n.trafficLog.Add(n.traffic())
		n.api.SampleUserRates()
		n.sampleLoad()
		n.forgetRemovedFollowers()
	}
}
