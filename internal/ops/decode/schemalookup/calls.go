package schemalookup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"holdfast/internal/protocol/schema"
)

// CallFunc performs one call of the schema registry API. An error means that no response was received, or is
// ErrNotFound.
type CallFunc = func(context.Context, schema.Call) (schema.Answer, error)

// ErrAbsent means that the cluster has no schema registry at all. It wraps ErrNotFound.
var ErrAbsent = fmt.Errorf("%w: the cluster has none", ErrNotFound)

// NewWithCall returns a Client that reaches its registry through the function `ask` instead of HTTP. `where`
// describes the registry's location in error messages.
func NewWithCall(where string, ask CallFunc) *Client { return &Client{address: where, callFunc: ask} }

func (c *Client) call(ctx context.Context, path string, s scope, into any) error {
	got, err := c.callFunc(ctx, schema.Call{Method: http.MethodGet, Target: path + "?deleted=" + strconv.FormatBool(bool(s)),
		AcceptsGUID: true})
	switch {
	case errors.Is(err, ErrNotFound):
		return err
	case err != nil:
		return c.unavailable(NoResponse, err)
	case got.Status != http.StatusOK:
		return c.classifyResponse(got)
	}
	if err := json.Unmarshal(got.Body, into); err != nil {
		return c.unavailable(Failed, err)
	}
	return nil
}

// classifyResponse converts an error response to a non-HTTP call into an error. It keeps the response's message,
// which is safe because no proxy can have written it.
func (c *Client) classifyResponse(got schema.Answer) error {
	refusal := &schema.Error{}
	switch err := json.Unmarshal(got.Body, refusal); {
	case err != nil:
		return c.classifyStatus(got.Status, int(got.Code))
	case got.Status == http.StatusNotFound:
		return c.classifyStatus(got.Status, int(refusal.Code))
	case refusal.Code == schema.Forbidden: // Only this schema is forbidden, so the registry is not unavailable.
		return fmt.Errorf("it may not be read: %w", refusal)
	}
	return c.unavailable(Failed, refusal)
}

// IsFromContent reports whether the id is in the range of ids that a Holdfast registry derives from a schema's
// content.
func (id ID) IsFromContent() bool {
	return id.Number >= uint32(schema.IDMin) && id.Number < uint32(schema.IDEnd)
}
