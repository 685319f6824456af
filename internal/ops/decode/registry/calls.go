package registry

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"holdfast/internal/protocol/schema"
)

// Ask answers a call of a registry's API. Its error says that no answer has come, or is ErrNotFound.
type Ask = func(context.Context, schema.Call) (schema.Answer, error)

// ErrAbsent is the ErrNotFound of a cluster that has no registry at all.
var ErrAbsent = fmt.Errorf("%w: the cluster has none", ErrNotFound)

// Over makes a client of a registry that is not reached by HTTP. Messages call it "the schema registry at" where.
func Over(where string, ask Ask) *Client { return &Client{shown: where, ask: ask} }

func (c *Client) call(ctx context.Context, path string, into *answer) error {
	got, err := c.ask(ctx, schema.Call{Method: http.MethodGet, Target: path + "?deleted=true", TakesGUID: true})
	switch {
	case errors.Is(err, ErrNotFound):
		return err
	case err != nil:
		return c.unavailable(Silent, err)
	case got.Status != http.StatusOK:
		return c.judgeRefusal(got)
	}
	if err := json.Unmarshal(got.Body, into); err != nil {
		return c.unavailable(Failed, err)
	}
	return nil
}

// judgeRefusal keeps the words of the answer: no proxy has written them.
func (c *Client) judgeRefusal(got schema.Answer) error {
	refusal := &schema.Error{}
	switch err := json.Unmarshal(got.Body, refusal); {
	case err != nil:
		return c.judgeStatus(got.Status, int(got.Code))
	case got.Status == http.StatusNotFound:
		return c.judgeStatus(got.Status, int(refusal.Code))
	case refusal.Code == schema.Forbidden: // it is about this schema, and others may be readable
		return fmt.Errorf("it may not be read: %w", refusal)
	}
	return c.unavailable(Failed, refusal)
}

// IsFromContent reports whether an id lies where a Holdfast registry makes its own.
func (id ID) IsFromContent() bool {
	return id.Number >= uint32(schema.IDMin) && id.Number < uint32(schema.IDEnd)
}
