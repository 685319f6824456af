package jsonschema

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"

	library "github.com/santhosh-tekuri/jsonschema/v6"
)

type draft int

const (
	draft4 draft = iota
	draft6
	draft7
	draft2019
	draft2020
)

var drafts = []*library.Draft{library.Draft4, library.Draft6, library.Draft7, library.Draft2019, library.Draft2020}

func draftAt(address string) (draft, bool) {
	path := withoutScheme(address)
	if path == "://json-schema.org/schema" {
		return draft2020, true
	}
	at := slices.IndexFunc(drafts, func(d *library.Draft) bool { return d.String() == "http"+path || d.String() == "https"+path })
	return draft(at), at >= 0
}

// snowplowMetaSchema is the $schema of Snowplow's self-describing schemas. It is draft 4 with the annotation "self".
const snowplowMetaSchema = "://iglucentral.com/schemas/com.snowplowanalytics.self-desc/schema/jsonschema/1-0-0"

// dialectAt returns the draft by whose rules a schema with this $schema is read.
func dialectAt(address string) (draft, bool) {
	if withoutScheme(address) == snowplowMetaSchema {
		return draft4, true
	}
	return draftAt(address)
}

func withoutScheme(address string) string {
	return strings.TrimSuffix(strings.TrimPrefix(strings.TrimPrefix(address, "https"), "http"), "#")
}

// validate checks one subschema against its draft's meta-schema, ignoring nested subschemas. The validation library
// never compiles the user's schema, because compile time is quadratic in the number of subschemas.
func (b *builder) validate(v *value, d draft) {
	if b.metas[d] == nil {
		c := library.NewCompiler()
		c.UseLoader(nil)
		meta, err := c.Compile(drafts[d].String())
		if err != nil {
			b.fail(v, "loading the meta-schema: %v", err)
			return
		}
		b.metas[d] = meta
	}
	keywords := make(map[string]any, len(v.members))
	for _, m := range v.members {
		keywords[m.name] = outlineKeyword(m)
	}
	err := b.metas[d].Validate(keywords)
	if err == nil {
		return
	}
	var cause *library.ValidationError
	for errors.As(err, &cause) && len(cause.Causes) > 0 {
		err = slices.MinFunc(cause.Causes, func(a, b *library.ValidationError) int {
			return slices.Compare(a.InstanceLocation, b.InstanceLocation)
		})
	}
	if cause != nil && len(cause.InstanceLocation) > 1 && v.get(cause.InstanceLocation[0]).is(arrayKind) {
		// Drop the array index from the error, because the simplified array that was validated has its items at
		// other positions.
		cause.InstanceLocation = cause.InstanceLocation[:1]
	}
	b.fail(v, "not valid by %s: %s", drafts[d], quote(err.Error()))
}

// outlineKeyword returns a simplified copy of a keyword's value for meta-schema validation. It omits the parts that
// are checked elsewhere or that could make the validation library slow.
func outlineKeyword(v *value) any {
	switch {
	// The pattern is not validated here, because Go's regexp lacks much of the ECMAScript syntax.
	case v.name == "pattern" && v.isString():
		return ""
	// The values are omitted, because the library's search for duplicates can take quadratic time.
	case v.name == "enum" && v.is(arrayKind) && len(v.members) > 0:
		return []any{nil}
	case v.is(objectKind) && grammar[v.name].isMap:
		members := map[string]any{}
		for _, m := range v.members {
			if !m.isSchema() || v.name == "dependentRequired" {
				members[clip(m.name)] = outline(m, 1)
			}
			// Stop at the first invalid member, because one error is enough.
			if !m.isSchema() && (!m.isNames() || !strings.HasPrefix(v.name, "dependen")) {
				break
			}
		}
		return members
	}
	return outline(v, 1)
}

func outline(v *value, levels int) any {
	switch v.kind {
	case nullKind:
		return nil
	case booleanKind:
		return v.isTrue()
	case stringKind:
		return v.text
	case objectKind:
		return map[string]any{}
	case arrayKind:
		items := []any{}
		var seen kinds // A meta-schema only distinguishes between string items, so one item of each other JSON type is enough.
		for _, m := range v.members {
			if levels > 0 && (m.isString() || !m.is(seen)) {
				items = append(items, outline(m, levels-1))
			}
			seen |= m.kind
		}
		return items
	}
	return json.Number(v.text)
}
