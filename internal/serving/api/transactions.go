package api

import (
	"context"
	"fmt"
	"time"

	"holdfast/internal/coordinator/txnsvc"
	"holdfast/internal/protocol/kafka"
)

// Verifier asks the coordinator of a transactional id whether partitions belong to its open transaction; with add, that
// they shall. It returns a verdict for each claim, and may wait a second for a transaction that is ending.
type Verifier interface {
	Verify(ctx context.Context, transactionalID string, add bool, claims []txnsvc.Claim) []txnsvc.Verdict
}

// whyRefused explains a coordinator's refusal in the log. Most answers have no room for a message.
func whyRefused(id string, code kafka.ErrorCode, maxTimeout time.Duration) string {
	why := fmt.Sprintf("transactional id %q", clipName(id))
	switch code {
	case kafka.ErrInvalidTransactionTimeout:
		return fmt.Sprintf("%s: transaction.timeout.ms must be from 1 to %d (transaction.max.timeout.ms)", why, maxTimeout.Milliseconds())
	case kafka.ErrProducerFenced, kafka.ErrInvalidProducerEpoch:
		return why + ": another producer has taken the id, or the transaction was aborted by its timeout or by an operator"
	case kafka.ErrInvalidProducerIDMapping:
		return why + ": the id has expired, or belongs to another producer id; start the producer again"
	case kafka.ErrTransactionAbortable, kafka.ErrInvalidTxnState:
		return why + ": the transaction is not open, has ended the other way, or does not have this partition"
	case kafka.ErrPolicyViolation:
		return why + ": its coordinator has no room for more ids or partitions; reuse ids, or lower transactional.id.expiration.ms"
	}
	return why
}
