package txn

import (
	"bytes"
	"cmp"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

// Effects is what the host has to do after a call. Its actions are the markers to send.
type Effects = effect.Effects[Marker]

// Producer is a producer id with one of its epochs.
type Producer = effect.Producer

var nobody = Producer{ID: kafka.NoProducerID, Epoch: kafka.NoProducerEpoch}

// Partition is a partition that takes part in a transaction. The id counts; the name is for people and for Kafka's tools.
type Partition struct {
	Topic string
	ID    kafka.TopicID
	Index kafka.PartitionIndex
	// LeaderEpoch is the partition's when it first joined the transaction: its batches are not older. It is only kept,
	// for Client.Truncated.
	LeaderEpoch kafka.LeaderEpoch
}

func samePartition(a, b Partition) bool { return comparePartitions(a, b) == 0 }

func comparePartitions(a, b Partition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), bytes.Compare(a.ID[:], b.ID[:]), cmp.Compare(a.Index, b.Index))
}

// Transaction names one transaction.
type Transaction struct {
	Producer       // as in its batches
	Number   int64 // from 1, rising with each transaction of a transactional id; version 1 has nothing else to tell two apart
	Version  int8  // 1 or 2 (KIP-890), by the request that began it
}

// Marker is the order to end a transaction in its partitions. A machine gives it once. The shell repeats it to each
// partition until it can report MarkerDone.
type Marker struct {
	TransactionalID string
	Transaction
	MarkerEpoch      kafka.ProducerEpoch // of the marker's batch: that of the transaction, or the next one
	Commit           bool
	CoordinatorEpoch kafka.LeaderEpoch
	Partitions       []Partition
	Cause            Cause
	Again            bool   // an earlier coordinator has decided, and may have sent it
	Load             uint64 // which load of the shard gave it, rising; the shell fills it in
}

// Cause is who ended a transaction. The numbers are stored.
type Cause int8

// The causes.
const (
	ByClient     Cause = iota // EndTxn
	ByTimeout                 // it was open for too long
	ByFencing                 // InitProducerId
	ByOperator                // Abort
	ByResolution              // Resolve: it was in doubt
)

var causeNames = [...]string{"client", "timeout", "new producer", "operator", "resolution"}

func (c Cause) String() string { return causeNames[c] }

// Client is what the shell knows of a request besides its body.
type Client struct {
	Version int16 // of the request
	// Connection numbers the connections in the order in which this broker accepted them, from 1. 0: unknown.
	Connection uint64
	// Fresh is a producer id that nobody has had. It is nil until the machine asks for one: ErrNeedsProducerID.
	Fresh *kafka.ProducerID
	// NoNewProducers: the broker has no memory for more producers. An id that exists may still fence and end its transaction.
	NoNewProducers bool
	// Truncated reports whether a forced recovery has cut the partition since its LeaderEpoch. A transaction with such a
	// partition may have lost batches, and can only abort. nil: none was. It is asked during EndTxn.
	Truncated func(Partition) bool
}

// AddRequest is an AddPartitionsToTxn or an AddOffsetsToTxn, for partitions that exist and that the client may write to.
type AddRequest struct {
	TransactionalID string
	Producer        Producer
	Partitions      []Partition
}

// VerifyRequest is a leader's question whether a batch belongs to an open transaction.
type VerifyRequest struct {
	AddRequest
	Add      bool          // version 2: the partitions join the transaction, which begins if need be
	Patience time.Duration // how long the answer may wait for the previous transaction's markers
}

// Admission is the reply to AddPartitions, Verify, Abort and Resolve. It holds for all partitions of the request.
type Admission struct {
	Code        kafka.ErrorCode
	Transaction Transaction // if Code is none
}
