package report

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"holdfast/internal/platform/shell"
)

// Route is an admin route whose response is a T in JSON.
type Route[T any] struct {
	Path string // Path includes the URL query, if there is one.
	// isValid tells a real response from other JSON, which would decode as an empty T. It may be nil.
	isValid func(T) bool
}

// With returns the route with a URL query, which is empty or begins with a question mark.
func (r Route[T]) With(query string) Route[T] {
	r.Path += query
	return r
}

// Source is a connection to a broker over which routes can be read.
type Source interface {
	// FetchReport returns the body of the broker's response for a route's path.
	FetchReport(ctx context.Context, path string) ([]byte, error)
}

// ErrMalformed means that a broker's response is not the report that was requested.
var ErrMalformed = errors.New("its report cannot be read")

// Read fetches and decodes the route's report. On failure it returns the zero T, with the source's error or ErrMalformed.
func (r Route[T]) Read(ctx context.Context, from Source) (T, error) {
	var value, none T
	body, err := from.FetchReport(ctx, r.Path)
	if err != nil {
		return none, err
	}
	if err := json.Unmarshal(body, &value); err != nil {
		return none, fmt.Errorf("%w: %s", ErrMalformed, shell.Visible(err.Error()))
	}
	if r.isValid != nil && !r.isValid(value) {
		return none, ErrMalformed
	}
	return value, nil
}
