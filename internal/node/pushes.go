package node

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/push"
	"holdfast/internal/serving/api"
)

// newPushes makes the streams on which leaders push to their followers.
func newPushes(n *Node) *push.Streams {
	find := func(id kafka.TopicIDPartition) *partition.Partition {
		p, _ := n.broker.ByID(id.TopicID, id.Partition) // the leader hears of a refusal, and the fetch of its reason
		return p
	}
	return push.New(push.Options{Follower: push.Follower{Find: find, Epoch: n.brokerEpoch}, Dial: n.peers.Pushes, Flusher: n.dir,
		Clock: n.o.Env.Clock, Log: n.o.Log})
}

// apiPushes is nil where the settings say that this broker only fetches, and is only fetched from.
func (n *Node) apiPushes() api.Pushes {
	if !n.o.Config.ReplicaPush {
		return nil
	}
	return n.pushes
}
