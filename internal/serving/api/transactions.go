package api

import (
	"context"
	"strings"

	"holdfast/internal/coordinator/txncoord"
	"holdfast/internal/protocol/kafka"
)

// Verifier asks the coordinator of a transactional id whether partitions belong to its open transaction; with add, that
// they shall. It returns a verdict for each claim, and may wait a second for a transaction that is ending.
type Verifier interface {
	Verify(ctx context.Context, transactionalID string, add bool, claims []txncoord.Claim) []txncoord.Verdict
}

// noTransactions is what a client is told that wants transactions.
const noTransactions = "transactions are not supported yet: remove transactional.id; enable.idempotence works"

// refuseTransaction says in the log who wants transactions, and returns the code by which
// the client learns that there are none. UNSUPPORTED_VERSION says so, and ends every client
// that was tried but librdkafka: that one tries again for ever, unless the code is one of
// the few that it takes for final. It shows the message as well.
func (a *API) refuseTransaction(r *Request) kafka.ErrorCode {
	a.complain(r, kafka.ErrUnsupportedVersion, "", noTransactions)
	if s := r.Conn.Software.Load(); s == nil || strings.Contains(s.Name+s.Version, "rdkafka") {
		return kafka.ErrTransactionalIDAuthorizationFailed
	}
	return kafka.ErrUnsupportedVersion
}
