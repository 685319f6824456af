package api

// ReplicaLogs, key 30009: what replicas here hold, asked before a recovery election.
// It does not wait.

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
)

func (a *API) replicaLogs(r *Request, q *wire.ReplicaLogsRequest) *Reply {
	return respond(r, a.ReplicaLogs(q))
}

// ReplicaLogs tells what replicas here hold, each with the leader epoch in which it
// was read. Nothing is told while the partitions are not yet what the metadata says:
// one without a leader there may still have one here.
func (a *API) ReplicaLogs(q *wire.ReplicaLogsRequest) *wire.ReplicaLogsResponse {
	out := wire.NewReplicaLogsResponse()
	out.BrokerID, out.BrokerEpoch = int32(a.o.Self), int64(a.o.BrokerEpoch)
	image := a.o.Quorum.Image()
	applied := a.o.Broker.Applied() >= image.Offset()
	if b := image.Broker(a.o.Self); b != nil && len(b.Directories) > 0 {
		out.DirectoryID = b.Directories[0]
	}
	for _, t := range q.Topics {
		w := wire.ReplicaLogsResponseTopic{TopicID: t.TopicID}
		for _, index := range t.Partitions {
			id := kafka.TopicIDPartition{TopicID: t.TopicID, Partition: kafka.PartitionIndex(index)}
			state, known := image.Partition(id)
			p := wire.NewReplicaLogsResponseTopicPartition()
			p.Partition = index
			part, code := a.byID(t.TopicID, index)
			if code == kafka.ErrNone && (!known || !applied) {
				code = kafka.ErrBrokerNotAvailable
			}
			if code == kafka.ErrNone {
				code = holding(&p, part, state.LeaderEpoch)
			}
			p.ErrorCode = int16(code)
			w.Partitions = append(w.Partitions, p)
		}
		out.Topics = append(out.Topics, w)
	}
	return &out
}

// holding fills in what a replica can lead with.
func holding(p *wire.ReplicaLogsResponseTopicPartition, part *partition.Partition, epoch kafka.LeaderEpoch) kafka.ErrorCode {
	h, err := part.Holding()
	if err != nil {
		return kafka.ErrKafkaStorageError
	}
	p.LeaderEpoch, p.LastEpoch = int32(epoch), int32(h.LastEpoch)
	p.LogStart, p.LogEnd = int64(part.Log().Start()), int64(part.Log().End())
	p.DurableEnd, p.HighWatermark = int64(h.End), int64(h.HighWatermark)
	return kafka.ErrNone
}
