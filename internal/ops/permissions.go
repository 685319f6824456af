package ops

import (
	"context"

	"holdfast/internal/security/access"
)

// Permissions predicts whether the user has a permission, without sending a request.
type Permissions func(op access.Operation, resource access.Resource, name string) bool

type permissionsKey struct{}

// WithPermissions returns a context in which queries can skip the requests that would be denied. Otherwise a console
// page that is left open would fill the audit log.
func WithPermissions(ctx context.Context, allows Permissions) context.Context {
	return context.WithValue(ctx, permissionsKey{}, allows)
}

// WouldBeDenied reports whether the user is known to lack a permission. Without WithPermissions, it returns false.
func WouldBeDenied(ctx context.Context, op access.Operation, resource access.Resource, name string) bool {
	allows, ok := ctx.Value(permissionsKey{}).(Permissions)
	return ok && !allows(op, resource, name)
}
