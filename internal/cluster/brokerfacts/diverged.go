package brokerfacts

import (
	"slices"

	"holdfast/internal/protocol/kafka"
)

// maxDivergedListed keeps a broker's status small, however many of its replicas have diverged.
const maxDivergedListed = 100

// DivergedReplicas describes the replicas of one broker that are offline because they keep records that their leader
// lacks or cannot compare. Such a replica is out of sync, but waiting does not bring it back.
type DivergedReplicas struct {
	Count int `json:"count"`
	// Listed names the replicas as topic-partition. It has at most 100 entries.
	Listed []string `json:"listed"`
}

// Add counts one more replica, and lists it if there is room.
func (d *DivergedReplicas) Add(tp kafka.TopicPartition) {
	d.Count++
	if len(d.Listed) < maxDivergedListed {
		d.Listed = append(d.Listed, tp.String())
	}
}

// Lists reports whether the replica of `tp` is known to have diverged.
func (d DivergedReplicas) Lists(tp kafka.TopicPartition) bool {
	return len(d.Listed) > 0 && slices.Contains(d.Listed, tp.String())
}
