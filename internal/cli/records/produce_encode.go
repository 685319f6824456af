package records

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/encode"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/recordjson"
	"holdfast/internal/ops/schemainfo"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/shell"
)

// encodeOptions holds the flags that control how produce encodes keys and values. They are kept with an unacked file.
type encodeOptions struct {
	On         bool   `json:"on"`
	ValueID    uint32 `json:"schema_id,omitzero"`
	KeyID      uint32 `json:"key_schema_id,omitzero"`
	Message    string `json:"message,omitzero"`
	KeyMessage string `json:"key_message,omitzero"`
}

func (a *app) encodeFlags(cmd *cobra.Command, o *encodeOptions) {
	f := cmd.Flags()
	f.BoolVar(&o.On, "encode", false, "read keys and values as JSON, and encode them with the topic's schemas")
	f.StringVar(&a.SchemaRegistry, "schema-registry", "", "encode with this URL's registry, not the cluster's (HOLDFAST_SCHEMA_REGISTRY)")
	f.Uint32Var(&o.ValueID, "schema-id", 0, "encode values with this schema, not with the latest version of TOPIC-value")
	f.Uint32Var(&o.KeyID, "key-schema-id", 0, "encode keys with this schema, not with the latest version of TOPIC-key")
	f.StringVar(&o.Message, "message", "", "Protobuf message that values are (default: the schema's first)")
	f.StringVar(&o.KeyMessage, "key-message", "", "Protobuf message that keys are (default: the schema's first)")
}

// schemaTimeout limits the time to fetch the schemas of a run.
const schemaTimeout = 30 * time.Second

// recordEncoder encodes the keys and values of one run of produce.
type recordEncoder struct {
	topic      string
	app        *app
	registry   *schemalookup.Client
	key, value partEncoder
}

// partEncoder encodes either keys or values.
type partEncoder struct {
	part    string // part is "key" or "value".
	header  string // header is the record header that can hold this part's schema id.
	id      uint32 // id is the schema that a flag has chosen, or 0.
	message string
	encoder *encode.Encoder // encoder is nil if this part has no schema, and is sent unchanged.
	// older holds the encoders of the subject's older versions that were needed so far, by schema id.
	older map[uint32]*encode.Encoder
}

// olderSchemasMax limits the older versions that a partEncoder keeps.
const olderSchemasMax = 20

// loadSchemas fetches the schemas for --encode, and says on stderr which were chosen. It runs before the first
// record is sent.
func (p *producing) loadSchemas(ctx context.Context) error {
	o, topic := p.o.input.Encode, p.o.input.Topic
	if !o.On {
		return nil
	}
	registry, err := p.app.RegistryClient()
	if err != nil {
		return err
	}
	if registry == nil {
		registry = schemainfo.ForDecoding(p.cl)
	}
	defer registry.Close()
	ctx, cancel := clock.Within(ctx, p.clock, schemaTimeout)
	defer cancel()
	e := &recordEncoder{topic: topic, app: p.app, registry: registry,
		key:   partEncoder{part: "key", header: decode.KeyHeader, id: o.KeyID, message: o.KeyMessage},
		value: partEncoder{part: "value", header: decode.ValueHeader, id: o.ValueID, message: o.Message}}
	for _, part := range []*partEncoder{&e.value, &e.key} {
		// The error is not wrapped, because it would be explained as a problem of the connection to the brokers.
		if err := part.load(ctx, registry, topic); err != nil {
			return fmt.Errorf("cannot encode %ss: %s", part.part, display.Clean(err.Error()))
		}
	}
	if e.value.encoder == nil && e.key.encoder == nil {
		return failure.WithFix(fmt.Errorf("--encode: the schema registry at %s has no subject %s-value", registry, topic),
			"If the subject is named after the record type, find its id with `%s`, and add --schema-id ID. "+
				"Otherwise register a schema with `%s`, or name another registry with --schema-registry URL.",
			shell.Holdfast("schema list"), shell.Holdfast("schema register", topic+"-value", "FILE"))
	}
	if e.value.encoder == nil {
		p.app.Talk("warning: the registry has no subject %s-value, so values are sent as they are", topic)
	}
	for _, part := range []partEncoder{e.key, e.value} {
		if part.encoder != nil {
			p.app.Talk("encoding %ss as %s, with %s", part.part, part.encoder.Format(), part.encoder.Target)
		}
	}
	p.encoder = e
	return nil
}

func (e *partEncoder) load(ctx context.Context, registry *schemalookup.Client, topic string) (err error) {
	var target encode.Target
	if target.ID.Number = e.id; e.id == 0 {
		target, err = encode.Latest(ctx, registry, topic, e.part)
	}
	if errors.Is(err, schemalookup.ErrNotFound) && e.message == "" {
		return nil
	}
	if err != nil {
		return err
	}
	if e.encoder, err = encode.New(ctx, registry, target); err != nil {
		return err
	}
	return e.encoder.CheckMessage(e.message)
}

// encode replaces the JSON in the key and value of an input record by their encodings. A nil recordEncoder does
// nothing.
func (e *recordEncoder) encode(ctx context.Context, in input) error {
	if e == nil {
		return nil
	}
	r := in.record
	if r.Topic != "" && r.Topic != e.topic {
		return fmt.Errorf("input %s is for topic %s, but --encode uses the schemas of topic %s; nothing from there on was sent",
			in.where, display.Clean(r.Topic), e.topic)
	}
	if len(r.Key) == 0 && e.key.encoder != nil {
		r.Key = nil // consume prints a missing key as an empty one.
	}
	err := e.encodePart(ctx, &e.key, r, inputPart{&r.Key, in.decoded.KeyDecoded, in.decoded.KeySchema})
	if err == nil {
		err = e.encodePart(ctx, &e.value, r, inputPart{&r.Value, in.decoded.ValueDecoded, in.decoded.ValueSchema})
	}
	if err != nil {
		return fmt.Errorf("input %s: %s; nothing from there on was sent", in.where, display.Clean(err.Error()))
	}
	return nil
}

// inputPart is the key or the value of an input record. `decoded` and `schema` are nil unless a line of -f jsonl has
// this part in decoded form.
type inputPart struct {
	data    *[]byte
	decoded json.RawMessage
	schema  *recordjson.Schema
}

// encodePart replaces the key or the value of r by its encoding.
func (e *recordEncoder) encodePart(ctx context.Context, p *partEncoder, r *kgo.Record, in inputPart) error {
	document, message := *in.data, p.message
	if in.decoded != nil {
		document = in.decoded
	}
	if in.schema != nil && in.schema.Format == decode.Protobuf {
		message = cmp.Or(message, in.schema.Name)
	}
	switch {
	case p.encoder == nil || document == nil:
		return nil
	case len(document) == 0:
		return fmt.Errorf("the %s is empty, which is not JSON (-Z sends an empty value as a tombstone)", p.part)
	}
	data, misfit := p.encoder.Encode(document, message)
	if misfit != nil {
		misfit = fmt.Errorf("the %s does not fit %s: %w", p.part, p.encoder.Target, misfit)
		older, err := e.olderEncoder(ctx, p, in.schema)
		if err != nil {
			return fmt.Errorf("%w; its own schema could not be tried: %w", misfit, err)
		}
		if older == nil {
			return misfit
		}
		if data, err = older.Encode(document, message); err != nil {
			return fmt.Errorf("%w; nor does it fit %s: %w", misfit, older.Target, err)
		}
	}
	*in.data = data
	// Deserializers prefer a schema id in a header, so a header from the input would contradict the new encoding.
	r.Headers = slices.DeleteFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == p.header })
	return nil
}

// olderEncoder returns an encoder for the schema with which a part was decoded, if that schema is an older version of
// the part's subject. Otherwise it returns nil. An old record may have a field that the latest version has dropped.
func (e *recordEncoder) olderEncoder(ctx context.Context, p *partEncoder, from *recordjson.Schema) (*encode.Encoder, error) {
	if from == nil || from.ID == 0 || from.ID == p.encoder.ID.Number || p.encoder.Subject == "" {
		return nil, nil
	}
	if known := p.older[from.ID]; known != nil {
		return known, nil
	}
	ctx, cancel := clock.Within(ctx, e.app.Streams.Clock, schemaTimeout)
	defer cancel()
	defer e.registry.Close() // This closes only idle connections.
	version, err := e.registry.VersionOf(ctx, p.encoder.Subject, from.ID)
	if errors.Is(err, schemalookup.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	older, err := encode.New(ctx, e.registry, encode.Target{Subject: p.encoder.Subject, Version: version})
	if err != nil {
		return nil, err
	}
	if p.older == nil || len(p.older) == olderSchemasMax {
		p.older = map[uint32]*encode.Encoder{}
	}
	p.older[from.ID] = older
	e.app.Talk("a %s does not fit the latest version; trying %s, with which it was decoded", p.part, older.Target)
	return older, nil
}
