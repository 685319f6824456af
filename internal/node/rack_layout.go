package node

import (
	"sync"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/lifecycle"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// rackChecks returns the warnings about how replicas and votes are spread over the racks, if this node is the active
// controller.
func (n *Node) rackChecks(image *meta.Image) []finding.Finding {
	quorum := n.quorum.Describe()
	if quorum.Leader != n.dir.Identity().NodeID {
		return nil
	}
	var automatic []kafka.BrokerID
	for _, v := range lifecycle.NextVoters(quorum.Voters, image, func(kafka.BrokerID) bool { return false }) {
		automatic = append(automatic, v.Node)
	}
	votes := healthcheck.VotersInOneRack(image, config.Voters(image.Config(meta.ClusterResource())), automatic, n.addressOf)
	return finding.Found(healthcheck.MissingRacks(image), n.rackLayout.check(image), votes)
}

// rackLayoutCache holds the result of healthcheck.ReplicasInOneRack for one metadata offset, because that check visits
// every partition.
type rackLayoutCache struct {
	mu     sync.Mutex
	offset kafka.Offset
	result finding.Finding
}

func (c *rackLayoutCache) check(image *meta.Image) finding.Finding {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.offset != image.Offset() {
		c.offset, c.result = image.Offset(), healthcheck.ReplicasInOneRack(image)
	}
	return c.result
}
