// Package schemacopy takes all schemas out of a registry, and puts schemas into one: Holdfast's, or any with Confluent's API.
package schemacopy

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"holdfast/internal/protocol/schema"
)

// Registry answers calls: that of this broker, of a cluster that a client is connected to, or one at a URL. Its error says
// that no answer has come.
type Registry func(context.Context, schema.Call) (schema.Answer, error)

// Do sends in as JSON unless it is nil, and decodes the answer into out. A refusal is a *schema.Error.
func (ask Registry) Do(ctx context.Context, method, target string, in, out any) (err error) {
	call := schema.Call{Method: method, Target: target, TakesGUID: true}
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
		if json.Unmarshal(a.Body, refusal) != nil || refusal.Code == 0 { // a proxy's page may repeat the login
			return schema.Errorf(schema.Code(a.Status), "HTTP %d %s", a.Status, http.StatusText(a.Status))
		}
		return refusal
	}
	if err := json.Unmarshal(a.Body, out); err != nil {
		return fmt.Errorf("the answer to %s is not a registry's: %w", target, err)
	}
	return nil
}
