package api

// ReplicaProgress, key 30006: what other brokers tell about replicas. It does not
// wait: a follower's durable ends. They count for the leader epoch that
// they name and for the follower's incarnation of the request, and for nothing
// else.

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
	"holdfast/internal/security/auth"
)

// privateOfAPI answers the requests of brokers that need partitions.
func (a *API) privateOfAPI(r *Request, from auth.Identity, q wire.Request) *Reply {
	switch q := q.(type) {
	case *wire.ReplicaProgressRequest:
		return a.replicaProgress(r, from, q)
	case *wire.ReplicaLogsRequest:
		return a.replicaLogs(r, q)
	case *wire.BeginPushesRequest:
		return beginPushes(a.o.Pushes, r, from, q)
	case *wire.ReportUsageRequest:
		return a.reportUsage(r, from, q)
	}
	return r.drop("a broker sent an unexpected request", "broker", from.Broker)
}

func (a *API) replicaProgress(r *Request, from auth.Identity, q *wire.ReplicaProgressRequest) *Reply {
	out := wire.NewReplicaProgressResponse()
	if kafka.BrokerID(q.BrokerID) != from.Broker {
		return r.drop("a broker sent a request in the name of another one", "broker", from.Broker, "for", q.BrokerID)
	}
	out.Topics = make([]wire.ReplicaProgressResponseTopic, len(q.Topics))
	for i := range q.Topics {
		t := &q.Topics[i]
		w := wire.ReplicaProgressResponseTopic{TopicID: t.TopicID, Partitions: make([]wire.ReplicaProgressResponseTopicPartition, len(t.Partitions))}
		for j, p := range t.Partitions {
			part, code := a.byID(t.TopicID, p.Partition)
			if code == kafka.ErrNone {
				code = part.ReplicaProgress(from.Broker, kafka.BrokerEpoch(q.BrokerEpoch), partition.Progress{
					Epoch: kafka.LeaderEpoch(p.LeaderEpoch), Durable: kafka.Offset(p.DurableEnd), Ripe: kafka.Offset(p.Ripe)})
			}
			w.Partitions[j] = wire.ReplicaProgressResponseTopicPartition{Partition: p.Partition, ErrorCode: int16(code)}
		}
		out.Topics[i] = w
	}
	return respond(r, &out)
}

// replicaDurable hands a follower's progress to the partition.
func (a *API) replicaDurable(from reader, topic kafka.TopicID, index int32, epoch kafka.LeaderEpoch, end kafka.Offset) kafka.ErrorCode {
	part, code := a.byID(topic, index)
	if code != kafka.ErrNone {
		return code
	}
	return part.ReplicaDurable(from.replica, from.epoch, epoch, end)
}
