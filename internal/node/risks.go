package node

import (
	"reflect"
	"slices"
	"sync"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// risks returns a function that assesses how many failures the cluster survives, according to this broker's
// metadata. The assessment visits every partition, so it runs only on demand.
func (n *Node) risks(image *meta.Image, q admin.Quorum) func() risk.Tally {
	return func() risk.Tally {
		c := risk.MembersOf(image, q.Voters, n.addressOf)
		c.NoController = q.Leader == kafka.NoBroker || n.life.IsIsolated()
		full := n.life.FullBrokers(image)
		for i := range c.Members {
			if m := &c.Members[i]; slices.Contains(full, m.ID) || m.ID == n.dir.Identity().NodeID && n.dir.Full() {
				m.Impairment = risk.DiskFull
			}
		}
		return n.assessed.tallyOf(c, image.Served().Topics(), n.broker.Settings())
	}
}

// riskCache holds the last risk assessment and the inputs from which it was computed.
type riskCache struct {
	mu       sync.Mutex
	cluster  risk.Cluster
	topics   []*meta.Topic // Compared by pointer, because a changed topic is a new object.
	settings *config.Broker
	tally    risk.Tally
}

// tallyOf returns the cached risk assessment, and recomputes it only if an input has changed.
func (a *riskCache) tallyOf(c risk.Cluster, topics []*meta.Topic, settings *config.Broker) risk.Tally {
	a.mu.Lock()
	defer a.mu.Unlock()
	same := a.settings == settings && a.cluster.NoController == c.NoController && equalMembers(a.cluster.Members, c.Members) &&
		slices.Equal(a.cluster.Broken, c.Broken) && slices.Equal(a.topics, topics)
	if !same {
		a.cluster, a.topics, a.settings = c, topics, settings
		a.tally = risk.TallyOf(c, risk.TopicsOf(topics, settings))
	}
	return a.tally
}

// equalMembers compares through pointers, because passing values to reflect allocates.
func equalMembers(a, b []risk.Member) bool {
	equal := len(a) == len(b)
	for i := 0; equal && i < len(a); i++ {
		equal = reflect.DeepEqual(&a[i], &b[i])
	}
	return equal
}
