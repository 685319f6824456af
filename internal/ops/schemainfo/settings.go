package schemainfo

import (
	"context"
	"net/http"

	"holdfast/internal/protocol/schema"
)

// ConfigRoute and ModeRoute are the API paths of the compatibility settings and of the mode. The subject follows them.
const ConfigRoute, ModeRoute = "/config/", "/mode/"

// Setting returns the effective settings at an API path, and whether the subject inherits them from the global ones.
func (r Registry) Setting(ctx context.Context, path string) (s schema.Settings, isInherited bool, err error) {
	err = r.Get(ctx, path, &s)
	if code := schema.CodeOf(err); code == schema.NoConfig || code == schema.NoMode {
		isInherited, err = true, r.Get(ctx, path+"?defaultToGlobal=true", &s)
	}
	return s, isInherited, err
}

// Set changes the settings at an API path. It leaves alone the settings that are zero in `next`.
func (r Registry) Set(ctx context.Context, path string, next schema.Settings) error {
	return r.Do(ctx, http.MethodPut, path, next, new(any))
}

// Reset removes the settings at an API path, so that the global settings or the defaults apply.
func (r Registry) Reset(ctx context.Context, path string) error {
	err := r.Do(ctx, http.MethodDelete, path, nil, new(any))
	if schema.CodeOf(err) == schema.NoSubject {
		return nil // There was nothing to remove.
	}
	return err
}
