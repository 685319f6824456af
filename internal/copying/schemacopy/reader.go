package schemacopy

import (
	"context"
	"errors"
	"net/http"

	"holdfast/internal/protocol/schema"
)

// ErrNoRegistry means that a cluster has no built-in schema registry, as with Apache Kafka or an older Holdfast.
var ErrNoRegistry = errors.New("the cluster has no schema registry")

// Unread is the cause of an obstacle for something that could not be read from the registry. A retry may succeed.
const Unread schema.Cause = "unread"

// Snapshot is the content of a registry at some time after the read began. It is ready to be merged, and must not
// be modified.
type Snapshot struct {
	schema.Bundle
	// Hidden counts the subjects and ids that the registry is known to hide from this user.
	Hidden int
	// Obstacles describes what else is missing from the bundle.
	Obstacles []schema.Obstacle
}

// Depth says how thoroughly a Reader checks a registry for changes.
type Depth uint8

// These are the depths at which a Reader can read.
const (
	Quick    Depth = iota // Quick sends one request, and reads on only if that shows something new. It may miss a change.
	Thorough              // Thorough reads everything that the registry lists.
)

// Reader reads one registry repeatedly and caches what it has fetched, even from a read that failed. It is not safe
// for concurrent use.
type Reader struct {
	From Registry

	last     *Snapshot
	revision string
	walker   *walker // walker is nil if the registry supports Holdfast's export route.
}

// Read returns a snapshot of the registry. If nothing has changed, it returns the same pointer as the previous
// call.
func (r *Reader) Read(ctx context.Context, depth Depth) (*Snapshot, error) {
	if r.walker != nil && depth == Quick {
		return r.walker.quickRead(ctx)
	}
	// Force a full export, because a new ACL may reveal hidden items without changing the revision.
	if r.last != nil && r.last.Hidden > 0 && depth == Thorough {
		r.revision = ""
	}
	page, err := r.From.Export(ctx, r.revision)
	switch {
	// There is no export route, so use Confluent's API. Some registries answer every unknown route with 403.
	case isAbsent(err) || statusOf(err) == http.StatusForbidden:
		if r.walker == nil {
			r.walker = &walker{ask: r.From}
		}
		return r.walker.read(ctx)
	case err != nil:
		return nil, err
	case !page.IsUnchanged:
		r.last, r.revision = &Snapshot{Bundle: page.Bundle, Hidden: page.Hidden}, page.Revision
	case page.Revision != r.revision:
		return nil, errors.New("the answer is no page of an export")
	}
	r.walker = nil
	return r.last, nil
}

// statusOf returns the HTTP status of an error response from a registry, and 0 for any other error or nil.
func statusOf(err error) int {
	if refusal, is := errors.AsType[*schema.Error](err); is {
		return refusal.Code.Status()
	}
	return 0
}

// isAbsent reports whether err means that the requested item or route does not exist in the registry.
func isAbsent(err error) bool {
	switch statusOf(err) {
	case http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusConflict, http.StatusNotImplemented:
		return true
	}
	return false
}
