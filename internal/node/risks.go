package node

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// risks assesses the cluster as this broker sees it. That takes a look at every partition, so it is done only for a scrape.
func (n *Node) risks(image *meta.Image, q admin.Quorum) func() risk.Report {
	return func() risk.Report {
		c := risk.FromImage(image, n.broker.Settings(), q.Voters, n.addressOf)
		c.NoController = q.Leader == kafka.NoBroker || n.life.IsIsolated()
		return risk.Assess(c)
	}
}
