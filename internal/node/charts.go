package node

import (
	"context"

	"holdfast/internal/serving/chart"
	"holdfast/internal/serving/chartsvc"
)

// newCharts creates the service that records the traffic of topics and the lag of groups. It also runs on brokers
// without a console, because another broker's console charts the whole cluster.
func newCharts(n *Node) *chartsvc.Service {
	return chartsvc.New(chartsvc.Options{Self: n.dir.Identity().NodeID, Clock: n.o.Env.Clock, Image: n.quorum.Image,
		Ask: reporter{node: n}.ReportOf, IsIsolated: n.life.IsIsolated, EachGroup: n.coord.EachGroup,
		HighWatermarks: n.life.HighWatermarks, ShareLags: n.shareLags})
}

// shareLags asks the partition leaders for the lag of the share groups that this broker coordinates.
func (n *Node) shareLags(ctx context.Context) (list []chartsvc.ShareLag) {
	image := n.quorum.Image().Served()
	for _, m := range n.dispatcher.MeasureAll(ctx) {
		t := image.TopicByName(m.Topic)
		if t == nil {
			continue
		}
		x := chartsvc.ShareLag{Group: m.Group, Topic: t.ID, Lag: chart.Unknown}
		if m.Known {
			x.Lag = m.Lag()
		}
		list = append(list, x)
	}
	return list
}
