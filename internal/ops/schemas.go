package ops

import (
	"context"

	"holdfast/internal/protocol/schema"
	"holdfast/internal/protocol/wire"
)

// CallSchemas asks the cluster's own schema registry, with the user's rights. It is a schemacopy.Registry.
func (a *Conn) CallSchemas(ctx context.Context, call schema.Call) (schema.Answer, error) {
	return callBroker[schema.Answer](ctx, a, wire.SchemasTag, call)
}
