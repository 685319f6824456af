package encode

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"holdfast/internal/ops/decode/avro"
	"holdfast/internal/ops/decode/jsonin"
	"holdfast/internal/ops/decode/protobuf"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/protocol/jsonschema"
)

// Target is the schema with which keys or values are encoded.
type Target struct {
	// Subject is empty if the schema was chosen by its id. Version then has only that id.
	Subject string
	schemalookup.Version
}

// Latest returns the latest version of the subject TOPIC-PART, where `part` is "key" or "value". The error wraps
// schemalookup.ErrNotFound if the registry has no such subject.
func Latest(ctx context.Context, registry *schemalookup.Client, topic, part string) (Target, error) {
	subject := topic + "-" + part
	v, err := registry.Latest(ctx, subject)
	if err != nil {
		return Target{}, fmt.Errorf("subject %s: %w", subject, err)
	}
	return Target{subject, v}, nil
}

// Format returns the name of the schema's format for users.
func (t Target) Format() string {
	names := map[string]string{schemalookup.Avro: "Avro", schemalookup.Protobuf: "Protobuf", schemalookup.JSON: "JSON Schema"}
	return cmp.Or(names[t.Type], "an unknown format")
}

func (t Target) String() string {
	if t.Subject == "" {
		return "schema " + t.ID.String()
	}
	return fmt.Sprintf("version %d of subject %s", t.Number, t.Subject)
}

// Encoder encodes JSON with one schema. It is not safe for concurrent use.
type Encoder struct {
	Target
	// Exactly one of these is set, depending on the schema's format.
	avro      *avro.Schema
	protobuf  *protobuf.File
	validator *jsonschema.Validator
}

// New fetches and parses the target's schema with its references.
func New(ctx context.Context, registry *schemalookup.Client, t Target) (*Encoder, error) {
	s, err := registry.FetchWhole(ctx, t.ID)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", t, err)
	}
	t.Type = s.Type
	e := &Encoder{Target: t}
	switch s.Type {
	case schemalookup.Avro:
		e.avro, err = avro.ParseSource(s.Source())
	case schemalookup.Protobuf:
		e.protobuf, err = protobuf.CompileSource(s.Source())
	case schemalookup.JSON:
		e.validator, err = jsonschema.NewValidator(s.Source())
	default:
		err = fmt.Errorf("its type is %q", s.Type)
	}
	if err != nil {
		return nil, fmt.Errorf("%s cannot be used: %.400s", t, err.Error())
	}
	return e, nil
}

// CheckMessage returns an error unless records can be of the Protobuf message with this name. An empty name selects
// the schema's first message, and is the only valid name in the other formats.
func (e *Encoder) CheckMessage(name string) error {
	if e.protobuf != nil {
		_, err := e.protobuf.IndexesOf(name)
		return err
	}
	if name != "" {
		return fmt.Errorf("%s is %s, and only Protobuf has messages", e.Target, e.Format())
	}
	return nil
}

// Encode returns the schema id followed by the encoded document. `message` names a Protobuf message as in
// CheckMessage, and is ignored in the other formats. If the document does not fit, the error is a *jsonin.Error.
func (e *Encoder) Encode(document []byte, message string) ([]byte, error) {
	v, err := jsonin.Parse(document)
	if err != nil {
		return nil, err
	}
	out := e.prefix()
	switch {
	case e.avro != nil:
		return e.avro.AppendPayload(out, v)
	case e.protobuf != nil:
		return e.protobuf.AppendPayload(out, message, v)
	}
	if err := e.validator.Validate(document); err != nil {
		return nil, locate(v, err)
	}
	return append(out, bytes.TrimSpace(document)...), nil
}

// prefixSize is the size of the magic byte and the schema id, which prefix returns.
const prefixSize = 5

func (e *Encoder) prefix() []byte { return binary.BigEndian.AppendUint32([]byte{0}, e.ID.Number) }

// locate converts an error of the JSON Schema validator to an error that points to the invalid value in v.
func locate(v *jsonin.Value, err error) error {
	if violation, ok := errors.AsType[*jsonschema.Violation](err); ok {
		for _, name := range violation.Path {
			v = cmp.Or(v.Get(name), v)
		}
	}
	return v.Errorf("%v", err)
}
