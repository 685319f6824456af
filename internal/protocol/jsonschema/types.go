package jsonschema

import (
	"encoding/json"
	"slices"

	library "github.com/santhosh-tekuri/jsonschema/v6"
)

// Types returns the names of the JSON types that the schema mentions for a property of the document, or for the
// document itself if `property` is empty. A value of such a type may still be invalid.
func (v *Validator) Types(property string) (types []string) {
	schemas := applicable([]*library.Schema{v.root})
	if property != "" {
		schemas = applicable(propertySchemas(schemas, property))
	}
	for _, s := range schemas {
		switch {
		case s.Types != nil:
			types = append(types, s.Types.ToStrings()...)
		case s.Const != nil:
			types = append(types, typeNameOf(*s.Const))
		case s.Enum != nil:
			for _, value := range s.Enum.Values {
				types = append(types, typeNameOf(value))
			}
		}
	}
	return types
}

// applicable returns the schemas together with all subschemas that can apply to the same value.
func applicable(queue []*library.Schema) (all []*library.Schema) {
	for seen := map[*library.Schema]bool{nil: true}; len(queue) > 0; queue = queue[1:] {
		if s := queue[0]; !seen[s] {
			seen[s], all = true, append(all, s)
			queue = append(append(queue, s.Ref, s.Then, s.Else), slices.Concat(s.AllOf, s.AnyOf, s.OneOf)...)
		}
	}
	return all
}

func propertySchemas(objects []*library.Schema, name string) (found []*library.Schema) {
	for _, s := range objects {
		before := len(found)
		if declared := s.Properties[name]; declared != nil {
			found = append(found, declared)
		}
		for pattern, matched := range s.PatternProperties {
			if pattern.MatchString(name) {
				found = append(found, matched)
			}
		}
		if additional, ok := s.AdditionalProperties.(*library.Schema); ok && len(found) == before {
			found = append(found, additional)
		}
	}
	return found
}

func typeNameOf(value any) string {
	switch value.(type) {
	case nil:
		return "null"
	case bool:
		return "boolean"
	case json.Number:
		return "number"
	case string:
		return "string"
	case []any:
		return "array"
	}
	return "object"
}
