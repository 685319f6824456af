package txncoord

import "holdfast/internal/protocol/kafka"

// Claim is what a producer's first batch in a partition says: that the partition belongs to its open transaction.
type Claim struct {
	Partition     kafka.TopicIDPartition
	LeaderEpoch   kafka.LeaderEpoch // of the partition, at the leader that asks
	ProducerID    kafka.ProducerID
	ProducerEpoch kafka.ProducerEpoch
}

// Verdict is the coordinator's answer to a claim. CONCURRENT_TRANSACTIONS stands for everything that may pass by itself.
type Verdict struct {
	Code kafka.ErrorCode
	// Version and Number name the transaction, if the claim is true.
	Version int8
	Number  int64
}
