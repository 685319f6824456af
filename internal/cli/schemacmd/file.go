package schemacmd

import (
	"fmt"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/schemainfo"
	"holdfast/internal/protocol/schema"
)

// readSchema builds the body of a registry request from a schema file and the values of --type and --reference.
func (a *app) readSchema(file, format string, references []string) (v schemainfo.Version, err error) {
	if v.Type, err = typeOf(file, format); err != nil {
		return v, err
	}
	for _, text := range references {
		to, err := schemainfo.ParseReference(text)
		if err != nil {
			return v, err
		}
		v.References = append(v.References, to)
	}
	// This leaves room for the largest schema even if it is saved as UTF-16 with CR LF.
	const fileBytesMax = 5 * schema.BytesMax
	text, err := a.Streams.ReadText(file, fileBytesMax)
	switch {
	case err != nil:
		return v, fmt.Errorf("read the schema: %w", err)
	case len(text) > schema.BytesMax:
		return v, fmt.Errorf("%s has more than %d bytes: split the schema, and use --reference", file, schema.BytesMax)
	case !utf8.Valid(text):
		return v, fmt.Errorf("%s is not text in UTF-8 or UTF-16: save the schema as UTF-8", file)
	}
	v.Text = string(text)
	return v, nil
}

func typeOf(file, format string) (schema.Type, error) {
	word := format
	if word == "" {
		word = strings.TrimPrefix(filepath.Ext(file), ".")
	}
	switch strings.ToLower(word) {
	case "avro", "avsc":
		return schema.Avro, nil
	case "protobuf", "proto":
		return schema.Protobuf, nil
	case "json":
		return schema.JSON, nil
	}
	if format != "" {
		return "", failure.Usagef("--type %q: expected avro, protobuf or json", format)
	}
	return "", failure.Usagef("%q does not end with .avsc, .proto or .json: add --type avro, protobuf or json", file)
}
