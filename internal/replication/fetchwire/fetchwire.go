// Package fetchwire translates between a partition's part of a fetch response and the types of package partition. The
// fetcher, the simulation and the tests share it, so that all of them exchange the same fields.
package fetchwire

import (
	"bytes"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
)

// Decode returns what a follower takes from the response to its fetch at `asked`. Only the records share memory with p.
func Decode(p *wire.FetchResponseTopicPartition, asked partition.FetchPosition) (r partition.Replicated) {
	r.Epoch, r.From, r.Code, r.Records = asked.Epoch, asked.From, kafka.ErrorCode(p.ErrorCode), p.RecordBatches
	r.HighWatermark, r.LogStart = kafka.Offset(p.HighWatermark), kafka.Offset(p.LogStartOffset)
	r.Producers, r.Epochs = bytes.Clone(p.Producers), bytes.Clone(p.Epochs)
	r.Told, r.IsCompared, r.KeepReserve = Compaction(p), p.IsCompared, p.KeepReserve
	r.Dates = log.Dates{Base: kafka.Offset(p.Dates.Base), End: kafka.Offset(p.Dates.End), Epoch: kafka.LeaderEpoch(p.Dates.Epoch),
		First: kafka.Timestamp(p.Dates.First), Last: kafka.Timestamp(p.Dates.Last)}
	r.Blind = isr.BlindSpot{Below: kafka.LeaderEpoch(p.Blind.Below), RanUntil: kafka.Timestamp(p.Blind.RanUntil)}
	if p.DivergingEpoch.Epoch >= 0 || p.DivergingEpoch.EndOffset >= 0 {
		r.Diverging = &partition.EpochEnd{Epoch: kafka.LeaderEpoch(p.DivergingEpoch.Epoch), End: kafka.Offset(p.DivergingEpoch.EndOffset)}
	}
	return r
}

// Compaction returns what a response says about the compaction of the sender's log.
func Compaction(p *wire.FetchResponseTopicPartition) compaction.PeerState {
	c := &p.Compaction
	return compaction.PeerState{ReapableOnAll: kafka.Offset(c.Everywhere), SupersedeEnd: kafka.Offset(c.Used),
		Reaped: kafka.Offset(c.Reaped), ReapCount: c.Reapings, CleanTarget: kafka.Offset(c.Wanted)}
}

// Encode returns a leader's response to a follower. `records` has the bytes of x.Range.
//
// A broker does not call Encode: package api writes these fields straight into its reply, to avoid a copy of the records.
// A test in package api checks that both give the same response.
func Encode(x *partition.FollowerResult, records []byte) wire.FetchResponseTopicPartition {
	p := wire.NewFetchResponseTopicPartition()
	p.ErrorCode, p.HighWatermark, p.RecordBatches = int16(x.Code), -1, records
	if x.Code == kafka.ErrNone {
		p.HighWatermark, p.LastStableOffset = int64(x.Offsets.HighWatermark), int64(x.Offsets.LastStable)
	}
	if x.Code == kafka.ErrNone || x.Code == kafka.ErrOffsetOutOfRange {
		p.LogStartOffset = int64(x.Offsets.LogStart)
	}
	p.Producers, p.Epochs, p.IsCompared, p.KeepReserve = x.Producers, x.Epochs, x.IsCompared, x.KeepReserve
	p.Compaction = wire.FetchResponseTopicPartitionCompaction{Everywhere: int64(x.Told.ReapableOnAll),
		Used: int64(x.Told.SupersedeEnd), Reaped: int64(x.Told.Reaped), Reapings: x.Told.ReapCount, Wanted: int64(x.Told.CleanTarget)}
	p.Dates = wire.FetchResponseTopicPartitionDates{Base: int64(x.Dates.Base), End: int64(x.Dates.End), Epoch: int32(x.Dates.Epoch),
		First: int64(x.Dates.First), Last: int64(x.Dates.Last)}
	p.Blind = wire.FetchResponseTopicPartitionBlind{Below: int32(x.Blind.Below), RanUntil: int64(x.Blind.RanUntil)}
	if x.Diverging != nil {
		p.DivergingEpoch.Epoch, p.DivergingEpoch.EndOffset = int32(x.Diverging.Epoch), int64(x.Diverging.End)
	}
	return p
}
