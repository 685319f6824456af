package recordpages

import (
	"context"
	"errors"
	"net/url"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
	"holdfast/internal/ops/decode/jsonin"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/ops/encode"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/schemainfo"
	"holdfast/internal/platform/clock"
)

// asSchema is the format of a key or value that is typed as JSON and encoded with the topic's schema.
const asSchema = "schema"

// The form waits up to formSchemaTimeout for the registry when it is shown, and encodeTimeout when it is submitted.
const formSchemaTimeout, encodeTimeout = 2 * time.Second, 10 * time.Second

// topicSchemas holds the latest schemas of a topic's keys and values. Each is nil if the registry has none.
type topicSchemas struct {
	Key, Value *encode.Target
	// Unchecked is the reason why the registry could not say whether the topic has a schema, or "".
	Unchecked string
}

func (p *pages) registry(r *console.Request) *schemalookup.Client {
	if p.schemas != nil {
		return p.schemas
	}
	return schemainfo.ForDecoding(r.SlowConn.Client)
}

func (p *pages) topicSchemas(r *console.Request, topic string) (s topicSchemas) {
	ctx, cancel := clock.Within(r.Context(), clock.Real{}, formSchemaTimeout)
	defer cancel()
	registry := p.registry(r)
	latest := func(part string) *encode.Target {
		target, err := encode.Latest(ctx, registry, topic, part)
		if err == nil {
			return &target
		}
		if !errors.Is(err, schemalookup.ErrNotFound) && s.Unchecked == "" {
			s.Unchecked = err.Error()
		}
		return nil
	}
	s.Value = latest("value")
	s.Key = latest("key")
	return s
}

// encodeParts encodes the key and the value of a record if the form asks for that.
func (p *pages) encodeParts(r *console.Request, record *kgo.Record) (err error) {
	if r.PostForm.Get("key-as") == asSchema && record.Key != nil {
		if record.Key, err = p.encodePart(r, r.PathValue("topic"), "key", record.Key); err != nil {
			return err
		}
	}
	if r.PostForm.Get("value-as") == asSchema {
		record.Value, err = p.encodePart(r, r.PathValue("topic"), "value", record.Value)
	}
	return err
}

// beginEncoding waits for a turn to encode, and returns the context for that. After a success, the caller must call `end`.
func (p *pages) beginEncoding(r *console.Request) (ctx context.Context, end func(), err error) {
	ctx, cancel := clock.Within(r.Context(), clock.Real{}, encodeTimeout)
	select {
	case p.encodings <- struct{}{}:
		return ctx, func() { <-p.encodings; cancel() }, nil
	case <-ctx.Done():
		cancel()
		return nil, nil, failure.Usagef("the console is busy encoding other records; try again")
	}
}

func (p *pages) encodePart(r *console.Request, topic, part string, document []byte) ([]byte, error) {
	ctx, end, err := p.beginEncoding(r)
	if err != nil {
		return nil, err
	}
	defer end()
	registry, message := p.registry(r), dialog.Field(r.PostForm, part+"-message")
	target, err := encode.Latest(ctx, registry, topic, part)
	var encoder *encode.Encoder
	if err == nil {
		encoder, err = encode.New(ctx, registry, target)
	}
	if err == nil {
		err = encoder.CheckMessage(message)
	}
	if err != nil {
		return nil, failure.Usagef("the %s cannot be encoded: %v", part, err)
	}
	data, err := encoder.Encode(document, message)
	if misfit, ok := errors.AsType[*jsonin.Error](err); ok {
		return nil, failure.Usagef("the %s does not fit %s: line %d: %v", part, target, misfit.Line, misfit)
	}
	return data, err
}

// withSchemasSelected returns the initial values of the form, which select the schemas that the topic has.
func withSchemasSelected(s topicSchemas) url.Values {
	values := url.Values{}
	if s.Key != nil {
		values.Set("key-as", asSchema)
	}
	if s.Value != nil {
		values.Set("value-as", asSchema)
	}
	return values
}
