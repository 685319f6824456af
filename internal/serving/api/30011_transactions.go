package api

// WriteMarkers, VerifyTransaction and FindTransactions (keys 30011 to 30013) are internal requests between
// transaction coordinators and partition leaders. Package txnsvc responds to them within 100 ms.

import (
	"context"

	"holdfast/internal/protocol/wire"
)

// handleTxnPeerRequest handles a WriteMarkers, VerifyTransaction or FindTransactions request from another broker.
func (a *API) handleTxnPeerRequest(r *Request, q wire.Request) Pending {
	return later(r, shortWaitMax, func(ctx context.Context) wire.Message { return a.o.Transactions.Handle(ctx, q) })
}
