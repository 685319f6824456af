package schemacopy

import (
	"context"
	"net/http"
	"net/url"

	"holdfast/internal/protocol/schema"
)

// FitsRoute is the route of Holdfast's registry that answers Registry.Fits.
const FitsRoute = "/holdfast/fits"

// AnyID makes Registry.Fits ask about all schemas.
const AnyID = ""

// Fits reports whether the schema with the id, which is a number or a GUID, is or was a version of a subject that fits the rule.
func (ask Registry) Fits(ctx context.Context, rule schema.SubjectRule, id string) (fits bool, err error) {
	query := url.Values{"topic": {rule.Topic}, "part": {string(rule.Part)}, "strategy": {string(rule.Strategy)}}
	err = ask.Do(ctx, http.MethodGet, FitsRoute+"/"+url.PathEscape(id)+"?"+query.Encode(), nil, &fits)
	return fits, err
}
