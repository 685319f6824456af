// Package schemacopy reads all schemas from a schema registry and writes schemas into one. The registry may be
// Holdfast's or any with Confluent's API. It serves `holdfast schema import` and `export`, mirror links, failback
// and restores. It sends every request through a Registry function that the caller supplies.
package schemacopy

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"holdfast/internal/protocol/schema"
)

// Registry sends one call to a schema registry: this broker's, that of a cluster to which a client is connected, or
// one at a URL. An error means that no response arrived; an HTTP error status is returned in the Answer.
type Registry func(context.Context, schema.Call) (schema.Answer, error)

// Do sends a request with `in` as its JSON body, unless `in` is nil, and decodes the response into `out`. An error
// response is returned as a *schema.Error.
func (ask Registry) Do(ctx context.Context, method, target string, in, out any) (err error) {
	call := schema.Call{Method: method, Target: target, AcceptsGUID: true}
	if in != nil {
		if call.Body, err = json.Marshal(in); err != nil {
			return fmt.Errorf("encode the call: %w", err)
		}
	}
	a, err := ask(ctx, call)
	if err != nil {
		return err
	}
	if a.Status != http.StatusOK {
		refusal := &schema.Error{}
		// Do not quote a body that is not a registry error, because a proxy's error page may echo the credentials.
		if json.Unmarshal(a.Body, refusal) != nil || refusal.Code == 0 {
			return schema.Errorf(schema.Code(a.Status), "HTTP %d %s", a.Status, http.StatusText(a.Status))
		}
		return refusal
	}
	if err := json.Unmarshal(a.Body, out); err != nil {
		return fmt.Errorf("the answer to %s is not a registry's: %w", target, err)
	}
	return nil
}
