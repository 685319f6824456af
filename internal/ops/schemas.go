package ops

import (
	"context"

	"holdfast/internal/protocol/schema"
	"holdfast/internal/protocol/wire"
)

// CallSchemas sends a call to the cluster's own schema registry, with the user's permissions. The method value can
// be used as a schemacopy.Registry.
func (a *Conn) CallSchemas(ctx context.Context, call schema.Call) (schema.Answer, error) {
	return callBroker[schema.Answer](ctx, a, wire.SchemasTag, call)
}
