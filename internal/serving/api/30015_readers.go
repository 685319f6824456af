package api

// FindPositions and FindStarts, keys 30015 and 30016: what the leaders of partitions and the coordinators of the groups in
// retention.groups ask each other. With FindCuts, a coordinator asks where a log has lost records. Package readers answers them.

import (
	"context"

	"holdfast/internal/protocol/wire"
)

func (a *API) aboutReaders(r *Request, q wire.Request) Pending {
	return later(r, shortWaitMax, func(ctx context.Context) wire.Message { return a.o.Readers.Answer(ctx, q) })
}
