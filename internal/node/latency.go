package node

import (
	"time"

	"holdfast/internal/platform/latency"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// latencies reads the broker's latency histograms. It takes no lock, so it also works while the disk hangs.
func (n *Node) latencies() admin.Latency {
	l := admin.Latency{Fsync: n.dir.Stats().Fsyncs.Coarse(), Requests: map[string]latency.Cumulative{},
		Followers: map[kafka.BrokerID]latency.Cumulative{}, SlowFsyncs: time.Duration(n.dir.Stats().SlowNanoseconds.Load())}
	for api, h := range n.requests.ByAPI() {
		l.Requests[api] = h.Coarse()
	}
	for id, h := range n.broker.Totals.FollowerWaits.All() {
		l.Followers[id] = h.Coarse()
	}
	return l
}

// forgetRemovedFollowers ends the series of the brokers that have been removed from the cluster.
func (n *Node) forgetRemovedFollowers() {
	image := n.quorum.Image()
	n.broker.Totals.FollowerWaits.Forget(func(id kafka.BrokerID) bool { return image.Broker(id) == nil })
}
