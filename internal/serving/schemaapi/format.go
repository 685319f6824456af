package schemaapi

import (
	"context"
	"strings"

	"holdfast/internal/protocol/schema"
)

// As in Confluent's registry, a value of the parameter `format` applies to one schema type. Schemas of the other types
// are returned as they are stored, because a client that fetches an id does not know the type yet.

func (r *request) asksFor(format string) bool {
	return strings.EqualFold(r.query.Get("format"), format)
}

// checkFormat returns an error if the request asks for a format that Confluent's registry has for schemas of this type,
// and that this registry lacks.
func (r *request) checkFormat(t schema.Type) error {
	if t == schema.Protobuf && r.asksFor("ignore_extensions") {
		return schema.Errorf(schema.NotPermitted, "this registry does not support format=ignore_extensions: leave the parameter out")
	}
	return nil
}

// formatted returns the schema's text in the format that the request asks for.
func (r *request) formatted(ctx context.Context, x *schema.Schema) (string, error) {
	switch {
	case x.Type == schema.Protobuf && r.asksFor("serialized"):
		return r.serialize(ctx, x)
	case x.Type == schema.Avro && r.asksFor("resolved") && len(x.References) > 0:
		// The text contains the imports, so the ACLs of one subject cannot authorize a broker's cached copy.
		r.grantingSubject = ""
		if err := r.requireImports(x, map[schema.ID]bool{}); err != nil {
			return "", err
		}
		return r.inlineImports(ctx, x)
	}
	return x.Text, r.checkFormat(x.Type)
}
