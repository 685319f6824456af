package txn

import "holdfast/internal/protocol/kafka"

// These two reply codes are instructions to the caller of the machine, and are never sent to a client.
const (
	// ErrNeedsProducerID tells the caller to allocate a producer id and to repeat the call with Client.Fresh set.
	ErrNeedsProducerID kafka.ErrorCode = -100
	// ErrOldConnection tells the caller to close the client's connection, because the EndTxn on it may be a delayed
	// request for an earlier transaction.
	ErrOldConnection kafka.ErrorCode = -101
)

// These are the first API versions of each request that support an error code or a behaviour.
const (
	initKnowsFenced      = 4
	addKnowsFenced       = 2 // applies to both AddPartitionsToTxn and AddOffsetsToTxn
	endKnowsFenced       = 2
	endKnowsAbortable    = 4
	endTakesEpoch        = 5
	produceKnowsAbort    = 11
	produceKnowsRetry    = 12
	offsetsKnowAbortable = 4
	offsetsKnowRetry     = 5
)

func fencedFor(code kafka.ErrorCode, version, first int16) kafka.ErrorCode {
	if code == kafka.ErrProducerFenced && version < first {
		return kafka.ErrInvalidProducerEpoch
	}
	return code
}

func abortableFor(version, first int16) kafka.ErrorCode {
	if version < first {
		return kafka.ErrInvalidTxnState
	}
	return kafka.ErrTransactionAbortable
}

// ProduceError translates the result of a transaction verification into the error code for a Produce response of
// the given version.
func ProduceError(code kafka.ErrorCode, version int16) kafka.ErrorCode {
	switch {
	case code == kafka.ErrProducerFenced:
		return kafka.ErrInvalidProducerEpoch
	case code == kafka.ErrTransactionAbortable:
		return abortableFor(version, produceKnowsAbort)
	case code == kafka.ErrConcurrentTransactions && version < produceKnowsRetry, isCoordinatorUnavailable(code):
		return kafka.ErrNotEnoughReplicas
	}
	return code
}

// OffsetCommitError translates the result of a transaction verification into the error code for a TxnOffsetCommit
// response of the given version.
func OffsetCommitError(code kafka.ErrorCode, version int16) kafka.ErrorCode {
	switch {
	case code == kafka.ErrProducerFenced:
		return kafka.ErrInvalidProducerEpoch
	case code == kafka.ErrTransactionAbortable:
		return abortableFor(version, offsetsKnowAbortable)
	case code == kafka.ErrConcurrentTransactions && version < offsetsKnowRetry, isCoordinatorUnavailable(code):
		// Clients retry COORDINATOR_LOAD_IN_PROGRESS without looking up the group coordinator again.
		return kafka.ErrCoordinatorLoadInProgress
	}
	return code
}

// isCoordinatorUnavailable reports whether the error code means that no transaction coordinator could process the
// request.
func isCoordinatorUnavailable(code kafka.ErrorCode) bool {
	return code == kafka.ErrNotCoordinator || code == kafka.ErrCoordinatorNotAvailable || code == kafka.ErrCoordinatorLoadInProgress
}
