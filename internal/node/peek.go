package node

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/producer"
)

// Peeked is a snapshot of one broker's replica of a partition. It is for programs that run brokers in their own
// process, such as the lab.
type Peeked struct {
	// State is the partition's metadata on this broker, as of MetadataOffset.
	State          meta.Partition
	MetadataOffset kafka.Offset
	Demoted        kafka.BrokerID // The demoted broker, or NoBroker.
	CutOff         bool           // True if that broker was demoted because it cannot reach its peers.
	BrokenLinks    reach.Broken
	Replica        partition.Description
	LastEpoch      kafka.LeaderEpoch // The leader epoch of the replica's last batch.
	replica        *partition.Partition
}

// Peek returns a snapshot of this broker's replica of partition 0 of the topic, without a network request. It
// returns false if the broker has no such replica.
func (n *Node) Peek(topic string) (Peeked, bool) { return n.PeekPartition(topic, 0) }

// PeekPartition is like Peek, for any partition of the topic.
func (n *Node) PeekPartition(topic string, index kafka.PartitionIndex) (Peeked, bool) {
	image := n.quorum.Image()
	t := image.TopicByName(topic)
	p, _ := n.broker.ByName(topic, index)
	if t == nil || p == nil || int(index) >= len(t.Partitions) {
		return Peeked{}, false
	}
	demoted, cutOff := kafka.NoBroker, false
	if d := image.Demoted(); d != nil {
		demoted, cutOff = d.Broker, d.Rank == meta.DemotedAsCutOff
	}
	return Peeked{State: t.Partitions[index], MetadataOffset: image.Offset(), Replica: p.Describe(),
		LastEpoch: p.Log().LastEpoch(), replica: p, Demoted: demoted, CutOff: cutOff, BrokenLinks: image.BrokenPeerLinks()}, true
}

// Batches reads up to maxBytes of the replica's batches, starting at the offset `from`. It includes batches above
// the high watermark.
func (p Peeked) Batches(from kafka.Offset, maxBytes int) ([]byte, error) {
	found, err := p.replica.Log().Read(from, p.Replica.LogEnd, maxBytes, false)
	if err != nil || found.Source == nil {
		return nil, err
	}
	defer found.Source.Release()
	batches := make([]byte, found.Length)
	_, err = found.Source.ReadAt(batches, found.Position)
	return batches, err
}

// Producers lists the producers that the replica remembers now, which may be later than the snapshot.
func (p Peeked) Producers() ([]producer.Producer, kafka.ErrorCode) { return p.replica.Producers() }

// PeekMetadata returns the newest metadata that this node has. Tests use it to see records that no request shows.
func (n *Node) PeekMetadata() *meta.Image { return n.quorum.Image() }
