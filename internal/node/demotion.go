package node

import (
	"context"
	"slices"

	"holdfast/internal/cluster/brokerfacts"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/partition"
	"holdfast/internal/serving/admin"
	"holdfast/internal/serving/report"
	"holdfast/internal/storage/diskstallsvc"
)

// This file reports the status of slow and demoted brokers, and adapts startup and shutdown to a demoted broker.

func (n *Node) showDemotion(image *meta.Image, v *admin.View) {
	for _, f := range n.life.Delays.Findings() {
		v.Checks = append(v.Checks, healthcheck.SlowBroker(f))
	}
	if v.Storage.Delay > diskstallsvc.Late {
		v.Checks = append(v.Checks, healthcheck.StalledDisk(v.Storage.Path, v.Storage.Delay))
	}
	d := image.Demoted()
	if d == nil {
		return
	}
	if d.Broker == v.Broker {
		v.Checks = append(v.Checks,
			healthcheck.DemotedBroker(d, v.Storage.Path, meta.Delays{Disk: v.Storage.Delay, Link: v.Network.RoundTrip}))
	}
	for t, state := range image.Unsettled() {
		if state.Leader == v.Broker && t.Deleted == nil && state.HasReplica(d.Broker) && !state.InSync(d.Broker) {
			p, _ := n.broker.ByID(t.ID, state.Index)
			v.Facts.DemotedLag.Add(n.demotedLag(p, d.Broker))
		}
	}
}

// demotedLag returns how far the replica on broker `id` lags in a partition that this broker leads.
func (n *Node) demotedLag(p *partition.Partition, id kafka.BrokerID) brokerfacts.DemotedLag {
	var d partition.Description
	if p != nil {
		d = p.Describe()
	}
	switch at := slices.IndexFunc(d.Replicas, func(r isr.ReplicaState) bool { return r.ID == id && r.Candidate && r.FetchEnd >= 0 }); {
	case at < 0:
	case !d.Replicas[at].LagSince.IsZero():
		return brokerfacts.DemotedLag{Partitions: 1, LagMs: n.o.Env.Clock.Since(d.Replicas[at].LagSince).Milliseconds()}
	case max(d.Replicas[at].FetchEnd, d.Replicas[at].DurableEnd) >= d.LogEnd:
		return brokerfacts.DemotedLag{Partitions: 1}
	}
	return brokerfacts.DemotedLag{Partitions: 1, CatchingUp: 1}
}

// leadersCaughtUpWith returns, if this broker is demoted, the leaders that see it within replica.lag.time.max.ms.
// /readyz treats that as being in sync. A demoted broker is kept out of the ISR, so a rolling restart would
// otherwise wait forever.
func (n *Node) leadersCaughtUpWith(ctx context.Context, image *meta.Image) []kafka.BrokerID {
	self := n.dir.Identity().NodeID
	if !image.IsDemoted(self) {
		return nil
	}
	return n.brokersWithStatus(ctx, liveOthers(image, self), func(s *report.BrokerStatus) bool {
		return s.Quorum.Applied > image.Offset() && s.DemotedLag.IsWithin(n.broker.Settings().ReplicaLagMax)
	})
}

// announceStop announces that this broker is shutting down, and waits briefly until the metadata records that.
// Leaders then stop relying on this broker when they keep a demoted broker out of the ISR.
func (n *Node) announceStop(ctx context.Context) {
	ctx, cancel := clock.Within(ctx, n.o.Env.Clock, peerStatusTimeout)
	defer cancel()
	n.life.Delays.Stopping()
	for self := n.dir.Identity().NodeID; n.o.Config.Role.HoldsPartitions(); {
		image := n.quorum.Image()
		d := image.Demoted()
		if d == nil || d.Broker == self || slices.Contains(d.Departing, self) || !n.isAdmitted(image) || n.wait(ctx, lookPause) != nil {
			return
		}
	}
}
