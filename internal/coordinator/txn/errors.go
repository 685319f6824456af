package txn

import "holdfast/internal/protocol/kafka"

// Two codes in replies are for the shell, and never go to a client.
const (
	// ErrNeedsProducerID asks for the same call again, with Client.Fresh.
	ErrNeedsProducerID kafka.ErrorCode = -100
	// ErrOldConnection asks to close the connection: its EndTxn may be meant for an earlier transaction.
	ErrOldConnection kafka.ErrorCode = -101
)

// The first versions of requests that know an error or a behaviour.
const (
	initKnowsFenced      = 4
	addKnowsFenced       = 2 // AddPartitionsToTxn and AddOffsetsToTxn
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

// ProduceError is what a Produce of that version says for the outcome of a verification.
func ProduceError(code kafka.ErrorCode, version int16) kafka.ErrorCode {
	switch {
	case code == kafka.ErrProducerFenced:
		return kafka.ErrInvalidProducerEpoch
	case code == kafka.ErrTransactionAbortable:
		return abortableFor(version, produceKnowsAbort)
	case code == kafka.ErrConcurrentTransactions && version < produceKnowsRetry, isAway(code):
		return kafka.ErrNotEnoughReplicas
	}
	return code
}

// OffsetCommitError is what a TxnOffsetCommit of that version says for the outcome of a verification.
func OffsetCommitError(code kafka.ErrorCode, version int16) kafka.ErrorCode {
	switch {
	case code == kafka.ErrProducerFenced:
		return kafka.ErrInvalidProducerEpoch
	case code == kafka.ErrTransactionAbortable:
		return abortableFor(version, offsetsKnowAbortable)
	case code == kafka.ErrConcurrentTransactions && version < offsetsKnowRetry, isAway(code):
		// Clients retry this one without looking for another group coordinator.
		return kafka.ErrCoordinatorLoadInProgress
	}
	return code
}

// isAway reports whether the code says that no coordinator has answered.
func isAway(code kafka.ErrorCode) bool {
	return code == kafka.ErrNotCoordinator || code == kafka.ErrCoordinatorNotAvailable || code == kafka.ErrCoordinatorLoadInProgress
}
