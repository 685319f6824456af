package api

// WriteMarkers, VerifyTransaction and FindTransactions, keys 30011 to 30013: what coordinators of transactions and leaders
// of partitions ask each other. Package txncoord answers them within 100 ms.

import (
	"context"

	"holdfast/internal/protocol/wire"
)

// aboutTransactions answers one of the three.
func (a *API) aboutTransactions(r *Request, q wire.Request) Pending {
	return later(r, shortWaitMax, func(ctx context.Context) wire.Message { return a.o.Transactions.Answer(ctx, q) })
}
