//go:build !linux

package serve

import "context"

// reap has nothing to do: containers are Linux's.
func (o *orphans) reap(context.Context) {}
