package records

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/encode"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/recordjson"
	"holdfast/internal/ops/schemainfo"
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

// recordEncoder encodes the keys and values of one run of produce.
type recordEncoder struct {
	topic      string
	key, value *encode.Part
}

// loadSchemas fetches the schemas for --encode, and says on stderr which were chosen. It runs before the topic's
// first record is sent, and returns nil without --encode.
func (p *producing) loadSchemas(ctx context.Context, topic string) (*recordEncoder, error) {
	o := p.o.input.Encode
	if topic == "" || !o.On && !p.o.input.Tombstone {
		return nil, nil
	}
	registry, err := p.app.RegistryClient()
	if err != nil {
		return nil, err
	}
	if registry == nil {
		registry = schemainfo.ForDecoding(p.cl)
	}
	context.AfterFunc(ctx, registry.Close)
	if !o.On {
		p.warnOfKeySchema(ctx, registry, topic)
		return nil, nil
	}
	load := func(name string, id uint32, message string) (*encode.Part, error) {
		part, err := encode.NewPart(ctx, encode.PartOptions{Registry: registry, Clock: p.clock, Topic: topic, Name: name,
			ID: id, Message: message, Notify: sayOnce(p.app.Talk)})
		if err != nil {
			// The error is not wrapped, because it would be explained as a problem of the connection to the brokers.
			return nil, fmt.Errorf("cannot encode %ss: %s", name, display.Clean(err.Error()))
		}
		return part, nil
	}
	e := &recordEncoder{topic: topic}
	if e.value, err = load("value", o.ValueID, o.Message); err != nil {
		return nil, err
	}
	if e.key, err = load("key", o.KeyID, o.KeyMessage); err != nil {
		return nil, err
	}
	if e.value.Default == nil && e.key.Default == nil {
		return nil, failure.WithFix(fmt.Errorf("--encode: the schema registry at %s has no subject %s-value", registry, topic),
			"If the topic has no schema, leave out --encode and --schema-registry to send the input as it is. "+
				"If the subject is named after the record type, find its id with `%s`, and add --schema-id ID. "+
				"Otherwise register a schema with `%s`, or name another registry with --schema-registry URL.",
			shell.Holdfast("schema list"), shell.Holdfast("schema register", topic+"-value", "FILE"))
	}
	if e.value.Default == nil {
		p.app.Talk("warning: the registry has no subject %s-value, so values are sent as they are", topic)
	}
	for _, part := range []*encode.Part{e.key, e.value} {
		if part.Default != nil {
			p.app.Talk("encoding %ss as %s, with %s", part.Name, part.Default.Format(), part.Default.Target)
		}
	}
	if p.o.input.Tombstone {
		p.warnOfKeySchema(ctx, registry, topic)
	}
	return e, nil
}

// warnOfKeySchema warns if a topic may have a key in another encoding than its tombstone. Deleted versions of the subject count
// too, because their keys may still be stored.
func (p *producing) warnOfKeySchema(ctx context.Context, registry *schemalookup.Client, topic string) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	latest, err := encode.Latest(ctx, registry, topic, "key")
	switch {
	case err != nil:
	case !p.o.input.Encode.On:
		p.app.Talk("warning: subject %s exists, and a tombstone with a plain key deletes no key that was written with a schema; "+
			"add --encode, or see `holdfast topic erase --help`", latest.Subject)
	case latest.Number > 1:
		p.app.Talk("warning: subject %s has several versions, and a tombstone deletes no key that was written with another one; "+
			"`holdfast topic erase --help` shows how to delete a key of any version", latest.Subject)
	}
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
	if err := e.encodeParts(ctx, in); err != nil {
		return fmt.Errorf("input %s: %s; nothing from there on was sent", in.where, display.Clean(err.Error()))
	}
	return nil
}

func (e *recordEncoder) encodeParts(ctx context.Context, in input) (err error) {
	r := in.record
	if in.keyColumn != "" {
		if r.Key, err = e.key.KeyCell(in.keyColumn, r.Key); err != nil {
			return err
		}
	}
	if in.separator != 0 && r.Value != nil {
		if r.Value, err = e.value.Row(r.Value, in.separator); err != nil {
			return err
		}
	}
	if len(r.Key) == 0 && e.key.Default != nil && in.decoded.KeyDecoded == nil {
		r.Key = nil // consume prints a missing key as an empty one.
	}
	ids := decode.Of(r)
	key, err := e.key.Encode(ctx, partInput(r.Key, ids.KeyID, in.decoded.KeyDecoded, in.decoded.KeySchema))
	if err != nil {
		return err
	}
	value, err := e.value.Encode(ctx, partInput(r.Value, ids.ValueID, in.decoded.ValueDecoded, in.decoded.ValueSchema))
	if err != nil {
		return err
	}
	r.Key, r.Value = key.Data, value.Data
	// Deserializers prefer a schema id in a header, so a header from the input would contradict a new id in the data.
	r.Headers = slices.DeleteFunc(r.Headers, func(h kgo.RecordHeader) bool {
		return h.Key == decode.KeyHeader && key.Header == nil || h.Key == decode.ValueHeader && value.Header == nil
	})
	return nil
}

func partInput(data, header, decoded []byte, schema *recordjson.Schema) encode.Input {
	in := encode.Input{Stored: encode.Stored{Data: data, Header: header}, Decoded: decoded}
	if schema != nil {
		in.Schema = *schema
	}
	return in
}
