package schemacopy

import (
	"context"
	"errors"
	"net/http"

	"holdfast/internal/protocol/schema"
)

// ErrNoRegistry is the answer of a cluster that has none: Apache Kafka, or an older Holdfast.
var ErrNoRegistry = errors.New("the cluster has no schema registry")

// Unread is the cause of an obstacle for what a registry has failed to tell. Asking again may help.
const Unread schema.Cause = "unread"

// Reading is what a registry held at some time after the reading began. It is fit for a merge, and nobody changes it.
type Reading struct {
	schema.Bundle
	// Hidden counts what the registry is known to keep from this login.
	Hidden int
	// Obstacles name what the bundle lacks besides.
	Obstacles []schema.Obstacle
}

// Depth says how closely a Reader looks.
type Depth uint8

// The depths.
const (
	Glance   Depth = iota // one request, unless that shows something new. It may miss a change
	Thorough              // all that the registry lists
)

// Reader reads one registry again and again, and remembers what it has got, also of a reading that failed. It is for one goroutine.
type Reader struct {
	From Registry

	last     *Reading
	revision string
	walker   *walker // nil: the registry has Holdfast's export
}

// Read returns the same pointer as before if it has found no change.
func (r *Reader) Read(ctx context.Context, depth Depth) (*Reading, error) {
	if r.walker != nil && depth == Glance {
		return r.walker.glance(ctx)
	}
	if r.last != nil && r.last.Hidden > 0 && depth == Thorough { // a new ACL makes no new revision
		r.revision = ""
	}
	page, err := r.From.Export(ctx, r.revision)
	switch {
	case isAbsent(err) || statusOf(err) == http.StatusForbidden: // some refuse every route that they do not know
		if r.walker == nil {
			r.walker = &walker{ask: r.From}
		}
		return r.walker.read(ctx)
	case err != nil:
		return nil, err
	case !page.IsUnchanged:
		r.last, r.revision = &Reading{Bundle: page.Bundle, Hidden: page.Hidden}, page.Revision
	case page.Revision != r.revision:
		return nil, errors.New("the answer is no page of an export")
	}
	r.walker = nil
	return r.last, nil
}

// statusOf is that of a refusal, and else 0.
func statusOf(err error) int {
	if refusal, is := errors.AsType[*schema.Error](err); is {
		return refusal.Code.Status()
	}
	return 0
}

// isAbsent reports whether a registry says that it has no such thing, or no such route.
func isAbsent(err error) bool {
	switch statusOf(err) {
	case http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusConflict, http.StatusNotImplemented:
		return true
	}
	return false
}
