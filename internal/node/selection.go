package node

import (
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
	"holdfast/internal/serving/report"
)

// The views in this file each collect only one part of the broker's status, so that they stay cheap.

// reportOptions returns the data sources for the admin routes under /v1.
func (n *Node) reportOptions() admin.Options {
	guard := n.guardView
	some := func(s report.Selection) admin.View { return guard(func() admin.View { return n.selectedView(s) })() }
	return admin.Options{Look: guard(n.view), Summary: guard(n.summary), Select: some, Brief: n.briefView,
		Transactions: guard(n.transactionsView), Connections: n.openConnections, Users: n.userStats, Now: n.o.Env.Clock.Now,
		Traffic: n.traffic, TrafficLog: &n.trafficLog, Planned: n.planReport,
		Recheck: n.recheckLinks, Mirrors: n.mirrorStatus, Archive: n.archiveStatus, Producers: n.producersReport}
}

// briefView returns a view with only this broker's identity, the cluster members, the loss ledger, and the offline
// or under-replicated partitions.
func (n *Node) briefView() admin.View {
	if !n.built.Load() {
		return n.viewOfStart()
	}
	image, id := n.quorum.Image(), n.dir.Identity()
	return admin.View{Broker: id.NodeID, ClusterID: id.ClusterID.String(), Members: n.members(image), SCRAM: commonSCRAM(n.o.Config),
		Losses: func() report.LossLedger { return lossLedger(image) }, Large: n.isLarge(image),
		Unsettled: func(absent healthcheck.Absent) report.Unsettled {
			return unsettledOf(image.Served().Topics(), absent, admin.UnsettledMax)
		}}
}

// transactionsView returns a view with only this broker's transaction state.
func (n *Node) transactionsView() admin.View {
	if !n.built.Load() {
		return n.viewOfStart()
	}
	v := admin.View{Broker: n.dir.Identity().NodeID}
	n.fillTransactions(n.quorum.Image(), &v)
	return v
}

// selectedView returns a view with the selected replicas that are open on this broker, and the clients that write
// to their topic with acks=0 or acks=1.
func (n *Node) selectedView(s report.Selection) admin.View {
	if !n.built.Load() {
		return n.viewOfStart()
	}
	v := admin.View{Broker: n.dir.Identity().NodeID, Storage: admin.Storage{Full: n.dir.Full()}}
	v.Demoted = n.quorum.Image().IsDemoted(v.Broker)
	if s.Topic == report.DeletedTopics {
		v.Partitions = n.deletedReplicas()
		return v
	}
	image := n.quorum.Image()
	t := image.Served().TopicByName(s.Topic)
	if t == nil {
		return v
	}
	from, to := s.Range(len(t.Partitions))
	for _, state := range t.Partitions[from:to] {
		if p, code := n.broker.ByID(t.ID, state.Index); code == kafka.ErrNone {
			v.Partitions = append(v.Partitions, n.partition(p, state, image))
		}
	}
	for _, w := range n.api.WeakClients() {
		if w.Topic == s.Topic {
			v.WeakClients = append(v.WeakClients, report.WeakClient(w))
		}
	}
	return v
}
