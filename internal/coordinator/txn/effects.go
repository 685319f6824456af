package txn

import (
	"bytes"
	"cmp"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

// Effects is the work that the host must do after a call to a Machine. The actions are the transaction markers to
// send.
type Effects = effect.Effects[Marker]

// Producer is a pair of a producer id and a producer epoch.
type Producer = effect.Producer

var noProducer = Producer{ID: kafka.NoProducerID, Epoch: kafka.NoProducerEpoch}

// Partition is a partition that is part of a transaction. The topic id identifies the topic. The name is kept only
// for operators and for Kafka's tools.
type Partition struct {
	Topic string
	ID    kafka.TopicID
	Index kafka.PartitionIndex
	// LeaderEpoch is the partition's leader epoch when the partition was first added to the transaction, so no
	// batch of the transaction is older. The machine only stores the value, for Client.Truncated.
	LeaderEpoch kafka.LeaderEpoch
}

func samePartition(a, b Partition) bool { return comparePartitions(a, b) == 0 }

func comparePartitions(a, b Partition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), bytes.Compare(a.ID[:], b.ID[:]), cmp.Compare(a.Index, b.Index))
}

// Transaction identifies one transaction of a transactional id.
type Transaction struct {
	Producer // the producer id and epoch in the transaction's batches
	// Number counts the transactions of a transactional id, starting at 1. In transaction version 1, only the
	// number distinguishes consecutive transactions.
	Number  int64
	Version int8 // transaction version 1 or 2 (KIP-890), set by the first request
}

// Marker is the action that tells the caller to write commit or abort markers to a transaction's partitions. A
// machine emits the action once. The caller retries each partition until it can call MarkerDone.
type Marker struct {
	TransactionalID string
	Transaction
	// MarkerEpoch is the producer epoch to write in the marker batches: the transaction's epoch, or the next epoch.
	MarkerEpoch      kafka.ProducerEpoch
	Commit           bool
	CoordinatorEpoch kafka.LeaderEpoch
	Partitions       []Partition
	Cause            Cause
	// IsResend is true if an earlier coordinator made the decision and may already have sent the markers.
	IsResend bool
	// Load identifies the load of the shard that emitted the marker, and increases with each load. The caller fills
	// it in.
	Load uint64
}

// Cause says what ended a transaction. The numeric values are stored in the log.
type Cause int8

// These are the causes for which a transaction ends.
const (
	ByClient     Cause = iota // the producer sent EndTxn
	ByTimeout                 // the transaction timeout expired
	ByFencing                 // InitProducerId fenced the transaction's producer
	ByOperator                // an operator aborted the transaction through Machine.Abort
	ByResolution              // an operator ended an in-doubt transaction through Machine.Resolve
)

var causeNames = [...]string{"client", "timeout", "new producer", "operator", "resolution"}

func (c Cause) String() string { return causeNames[c] }

// Client holds what the broker knows about a client's request in addition to the request body.
type Client struct {
	Version int16 // the API version of the request
	// Connection is the number of the request's connection, or 0 if unknown. The broker numbers connections from 1,
	// in the order in which it accepts them.
	Connection uint64
	// ClientID and Host identify the sender to operators. They are set only for InitProducerId.
	ClientID, Host string
	// Fresh is a producer id that has never been used. The caller leaves Fresh nil until the machine replies with
	// ErrNeedsProducerID.
	Fresh *kafka.ProducerID
	// NoNewProducers is true if the broker has no memory for more producers. An existing transactional id may still
	// fence its old producer and end its transaction.
	NoNewProducers bool
	// Truncated reports whether a forced recovery has truncated the partition since Partition.LeaderEpoch. EndTxn
	// calls it, because a transaction with such a partition may have lost batches and can only abort. A nil
	// function means that no partition was truncated.
	Truncated func(Partition) bool
}

// AddRequest is an AddPartitionsToTxn or AddOffsetsToTxn request. The caller has checked that the partitions exist
// and that the client may write to them.
type AddRequest struct {
	TransactionalID string
	Producer        Producer
	Partitions      []Partition
}

// VerifyRequest is a partition leader's request to verify that a producer's batch belongs to an open transaction.
type VerifyRequest struct {
	AddRequest
	// Add is true for transaction version 2: the partitions are added to the transaction, which begins if none is
	// open.
	Add     bool
	MaxWait time.Duration // how long the reply may wait for the previous transaction's markers
}

// Admission is the reply to AddPartitions, Verify, Abort and Resolve. The one result applies to all partitions of
// the request.
type Admission struct {
	Code        kafka.ErrorCode
	Transaction Transaction // set only if Code is ErrNone
}
