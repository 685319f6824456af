package node

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/push"
	"holdfast/internal/serving/api"
)

// newPushes creates the replication streams on which leaders push records to their followers.
func newPushes(n *Node) *push.Streams {
	find := func(id kafka.TopicIDPartition) *partition.Partition {
		// The error can be ignored: the push is rejected, and the follower's fetch reports the reason.
		p, _ := n.broker.ByID(id.TopicID, id.Partition)
		return p
	}
	return push.New(push.Options{Follower: push.Follower{Find: find, Epoch: n.brokerEpoch}, Dial: n.peers.DialPush, Flusher: n.dir,
		Clock: n.o.Env.Clock, Log: n.o.Log})
}

// apiPushes returns the push replication streams for the API layer. It returns nil if push replication is disabled,
// so that this broker replicates only by fetching.
func (n *Node) apiPushes() api.Pushes {
	if !n.o.Config.ReplicaPush {
		return nil
	}
	return n.pushes
}
