package node

import (
	"slices"
	"sync"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// risks assesses the cluster as this broker sees it. That takes a look at every partition, so it is done only when somebody asks.
func (n *Node) risks(image *meta.Image, q admin.Quorum) func() risk.Tally {
	return func() risk.Tally {
		c := risk.MembersOf(image, q.Voters, n.addressOf)
		c.NoController = q.Leader == kafka.NoBroker || n.life.IsIsolated()
		return n.assessed.tallyOf(c, image.Served().Topics(), n.broker.Settings())
	}
}

// assessed is the last assessment, and what it went by.
type assessed struct {
	mu       sync.Mutex
	cluster  risk.Cluster
	topics   []*meta.Topic // a topic that changes is replaced
	settings *config.Broker
	tally    risk.Tally
}

// tallyOf assesses anew only after a change.
func (a *assessed) tallyOf(c risk.Cluster, topics []*meta.Topic, settings *config.Broker) risk.Tally {
	a.mu.Lock()
	defer a.mu.Unlock()
	same := a.settings == settings && a.cluster.NoController == c.NoController && slices.Equal(a.cluster.Members, c.Members) &&
		slices.Equal(a.cluster.Broken, c.Broken) && slices.Equal(a.topics, topics)
	if !same {
		a.cluster, a.topics, a.settings = c, topics, settings
		a.tally = risk.TallyOf(c, risk.TopicsOf(topics, settings))
	}
	return a.tally
}
