package api

// handleGroupQuery passes internal requests between partition leaders and group coordinators to package groupquery.
// FindPositions and FindStarts (keys 30015 and 30016) exchange committed offsets and log start offsets for
// retention.groups. With FindCuts, a coordinator asks where a log has lost records.

import (
	"context"

	"holdfast/internal/protocol/wire"
)

func (a *API) handleGroupQuery(r *Request, q wire.Request) Pending {
	return later(r, shortWaitMax, func(ctx context.Context) wire.Message { return a.o.Readers.Handle(ctx, q) })
}
