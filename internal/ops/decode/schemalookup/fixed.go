package schemalookup

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"holdfast/internal/protocol/schema"
)

// NewStatic returns a Client that serves only the given schemas, such as the schemas of a restore point. Their
// references must carry the ids of the referenced schemas.
func NewStatic(where string, all []schema.Schema) *Client {
	schemas, ids := map[schema.ID]schema.Schema{}, map[string]schema.ID{}
	for _, x := range all {
		if x.IsErased {
			continue
		}
		schemas[x.ID] = x
		for _, path := range []string{fmt.Sprint("ids/", x.ID), "guids/" + url.PathEscape(x.GUID), "guids/" + x.Sum.GUID()} {
			ids["/schemas/"+path] = x.ID
		}
		for _, r := range x.References {
			ids[fmt.Sprintf("/subjects/%s/versions/%d", url.PathEscape(r.Subject), r.Version)] = r.ID
		}
	}
	return NewWithCall(where, func(_ context.Context, call schema.Call) (schema.Answer, error) {
		path, _, _ := strings.Cut(call.Target, "?")
		x, has := schemas[ids[path]]
		if !has {
			return schema.Answer{}, ErrNotFound
		}
		body, err := json.Marshal(x)
		return schema.Answer{Status: http.StatusOK, Body: body}, err
	})
}
