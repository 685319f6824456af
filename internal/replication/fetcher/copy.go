package fetcher

import (
	"context"
	"fmt"
	"math"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/compaction"
)

// anyRack has a replica answer as a consumer's nearest one, whether it leads or not.
const anyRack = "-"

// Copy reads committed batches of a partition, from the one that holds an offset on, from
// any replica, as consumers do: about maxBytes of them, and one at least. There is none where
// nothing is committed from there on, as far as the replica knows. An error may be a
// kafka.ErrorCode.
func (f *Fetcher) Copy(ctx context.Context, from kafka.BrokerID, id kafka.TopicIDPartition, at kafka.Offset, maxBytes int) (
	batches []byte, told compaction.Told, err error) {
	p := wire.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = int32(id.Partition), int64(at), int32(min(maxBytes, math.MaxInt32))
	request, response := wire.NewFetchRequest(), wire.NewFetchResponse()
	request.Rack, request.MaxBytes = anyRack, p.PartitionMaxBytes
	request.Topics = []wire.FetchRequestTopic{{TopicID: id.TopicID, Partitions: []wire.FetchRequestTopicPartition{p}}}
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	err = f.o.Control(from).Call(ctx, &peer.Call{Key: wire.KeyFetch, Version: fetchVersion, Request: &request, Response: &response})
	if err == nil && response.ErrorCode != 0 {
		err = kafka.ErrorCode(response.ErrorCode)
	}
	if err != nil {
		return nil, told, fmt.Errorf("copy from broker %d: %w", from, err)
	}
	for _, t := range response.Topics {
		if len(t.Partitions) == 0 {
			continue
		}
		p := &t.Partitions[0]
		if p.ErrorCode == 0 && at > 0 && kafka.Offset(p.LacksUpTo) == at { // it has the record, and does not know that it is committed
			p.ErrorCode = int16(kafka.ErrOffsetNotAvailable)
		}
		if p.ErrorCode != 0 {
			refused := &partition.RefusedError{Code: kafka.ErrorCode(p.ErrorCode), LacksUpTo: kafka.Offset(p.LacksUpTo)}
			return nil, told, fmt.Errorf("copy from broker %d: %w", from, refused)
		}
		return p.RecordBatches, toldIn(p), nil
	}
	return nil, told, fmt.Errorf("copy from broker %d: %w", from, kafka.ErrUnknownTopicOrPartition)
}
