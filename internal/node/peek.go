package node

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
)

// Peeked is what a broker has of the first partition of a topic, for a program that runs brokers in its own process.
type Peeked struct {
	// State is the partition in the metadata that the broker has applied, up to MetadataOffset.
	State          meta.Partition
	MetadataOffset kafka.Offset
	Demoted        kafka.BrokerID // NoBroker: none is
	CutOff         bool           // it is demoted for its links
	BrokenLinks    reach.Broken
	Replica        partition.Description
	LastEpoch      kafka.LeaderEpoch // of the replica's last batch
	log            *log.Log
}

// Peek looks into a broker without a request. It is false while the broker has no such replica.
func (n *Node) Peek(topic string) (Peeked, bool) {
	image := n.quorum.Image()
	t := image.TopicByName(topic)
	p, _ := n.broker.ByName(topic, 0)
	if t == nil || p == nil {
		return Peeked{}, false
	}
	demoted, cutOff := kafka.NoBroker, false
	if d := image.Demoted(); d != nil {
		demoted, cutOff = d.Broker, d.Rank == meta.DemotedAsCutOff
	}
	return Peeked{State: t.Partitions[0], MetadataOffset: image.Offset(), Replica: p.Describe(),
		LastEpoch: p.Log().LastEpoch(), log: p.Log(), Demoted: demoted, CutOff: cutOff, BrokenLinks: image.BrokenLinks()}, true
}

// Batches returns at most maxBytes of the replica's batches from an offset on, also those that are not committed.
func (p Peeked) Batches(from kafka.Offset, maxBytes int) ([]byte, error) {
	found, err := p.log.Read(from, p.Replica.LogEnd, maxBytes, false)
	if err != nil || found.Source == nil {
		return nil, err
	}
	defer found.Source.Release()
	batches := make([]byte, found.Length)
	_, err = found.Source.ReadAt(batches, found.Position)
	return batches, err
}
