package api

import (
	"context"
	"fmt"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/txnsvc"
	"holdfast/internal/protocol/kafka"
)

// Verifier asks the coordinator of a transactional id whether partitions belong to its open transaction; with add, that
// they shall. It returns a verdict for each claim, and may wait a second for a transaction that is ending.
type Verifier interface {
	Verify(ctx context.Context, transactionalID string, add bool, claims []txnsvc.Claim) []txnsvc.Verdict
}

// hasTransactions reports whether the cluster's feature level allows them.
func (a *API) hasTransactions() bool {
	return a.o.Quorum.Image().FeatureLevel() >= meta.LevelTransactions
}

// noTransactions is what a client is told that wants transactions below that level.
const noTransactions = "transactions are not switched on in this cluster yet: upgrade every broker, then run `holdfast cluster upgrade`"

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

// refuseTransaction says in the log who wants transactions, and returns the code by which
// the client learns that there are none. UNSUPPORTED_VERSION says so, and ends every client
// that was tried but librdkafka: that one tries again for ever, unless the code is one of
// the few that it takes for final. It shows the message as well.
func (a *API) refuseTransaction(r *Request) kafka.ErrorCode {
	a.complain(r, kafka.ErrUnsupportedVersion, "", noTransactions)
	if s := r.Conn.Software.Load(); s == nil || s.isLibrdkafka() {
		return kafka.ErrTransactionalIDAuthorizationFailed
	}
	return kafka.ErrUnsupportedVersion
}
