package fetcher

import (
	"context"
	"errors"
	"fmt"
	"math"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/fetchwire"
	"holdfast/internal/storage/compaction"
)

// anyRack has a replica answer as a consumer's nearest one, whether it leads or not.
const anyRack = "-"

// Copy reads committed batches of a partition, from the one that holds an offset on, from
// any replica, as consumers do: about maxBytes of them, and one at least. There is none where
// nothing is committed from there on, as far as the replica knows. An error may be a
// kafka.ErrorCode.
func (f *Fetcher) Copy(ctx context.Context, from kafka.BrokerID, id kafka.TopicIDPartition, at kafka.Offset, maxBytes int) (
	batches []byte, told compaction.PeerState, err error) {
	p, err := f.ask(ctx, from, id, at, maxBytes)
	if err == nil && p.ErrorCode != 0 {
		err = kafka.ErrorCode(p.ErrorCode)
	}
	if err != nil {
		return nil, told, fmt.Errorf("copy from broker %d: %w", from, err)
	}
	return p.RecordBatches, fetchwire.Compaction(p), nil
}

// LacksUpTo asks a replica for the first offset, from one on, whose record it may have. Only its word or its batches show that it
// lacks some: a broker also refuses if it has not heard of the partition, or cannot open the log.
func (f *Fetcher) LacksUpTo(ctx context.Context, from kafka.BrokerID, id kafka.TopicIDPartition, at kafka.Offset) (kafka.Offset, error) {
	p, err := f.ask(ctx, from, id, at, 1)
	if err != nil {
		return at, err
	}
	return lacksUpTo(at, p)
}

func lacksUpTo(asked kafka.Offset, p *wire.FetchResponseTopicPartition) (kafka.Offset, error) {
	h, err := record.ParseHeader(p.RecordBatches)
	switch {
	case p.LacksUpTo != 0:
		return kafka.Offset(p.LacksUpTo), nil
	case p.ErrorCode != 0:
		return asked, kafka.ErrorCode(p.ErrorCode)
	case err != nil:
		return asked, errUnsaid
	case h.IsGap() || h.IsEmpty():
		return h.End(), nil
	}
	return h.BaseOffset, nil
}

var errUnsaid = errors.New("its answer is empty")

func (f *Fetcher) ask(ctx context.Context, from kafka.BrokerID, id kafka.TopicIDPartition, at kafka.Offset, maxBytes int) (
	*wire.FetchResponseTopicPartition, error) {
	p := wire.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = int32(id.Partition), int64(at), int32(min(maxBytes, math.MaxInt32))
	request, response := wire.NewFetchRequest(), wire.NewFetchResponse()
	request.Rack, request.MaxBytes = anyRack, p.PartitionMaxBytes
	request.Topics = []wire.FetchRequestTopic{{TopicID: id.TopicID, Partitions: []wire.FetchRequestTopicPartition{p}}}
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	err := f.o.Control(from).Call(ctx, &peer.Call{Key: wire.KeyFetch, Version: fetchVersion, Request: &request, Response: &response})
	if err == nil && response.ErrorCode != 0 {
		err = kafka.ErrorCode(response.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	for _, t := range response.Topics {
		if len(t.Partitions) > 0 {
			return &t.Partitions[0], nil
		}
	}
	return nil, kafka.ErrUnknownTopicOrPartition
}
