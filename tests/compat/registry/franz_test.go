//go:build rig

package registry_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/bufbuild/protocompile"
	avrolib "github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
)

const franz = "Franz"

// doWithFranz does the jobs with franz-go's registry client. That client has no serializers, so the test encodes the
// values with the schemas that the client has fetched.
func doWithFranz(t *testing.T, jobs []job) (results []result) {
	for _, j := range jobs {
		user, password, _ := strings.Cut(j.Login, ":")
		cl, err := sr.NewClient(sr.URLs(j.Registry), sr.BasicAuth(user, password))
		check(t, err)
		var r result
		if j.Payload == nil {
			r.Payload, err = franzWrite(t.Context(), cl, j)
		} else {
			r.Value, err = franzRead(t.Context(), cl, j.Payload)
		}
		if err != nil {
			r.Error = err.Error()
		}
		results = append(results, r)
	}
	return results
}

func franzWrite(ctx context.Context, cl *sr.Client, j job) ([]byte, error) {
	own := sr.Schema{Schema: j.Schema.Schema}
	if err := own.Type.UnmarshalText([]byte(j.Schema.Type)); err != nil {
		return nil, err
	}
	for _, r := range j.Schema.References {
		own.References = append(own.References, sr.SchemaReference(r))
	}
	found, err := cl.LookupSchema(ctx, j.Topic+"-value", own)
	if err != nil {
		return nil, err
	}
	c, err := codecOf(ctx, cl, found.Schema)
	if err != nil {
		return nil, err
	}
	var indexes []int
	if own.Type == sr.TypeProtobuf {
		indexes = []int{0}
	}
	head, err := new(sr.ConfluentHeader).AppendEncode(nil, found.ID, indexes)
	if err != nil {
		return nil, err
	}
	body, err := c.encode([]byte(j.Value))
	return append(head, body...), err
}

func franzRead(ctx context.Context, cl *sr.Client, payload []byte) (string, error) {
	var header sr.ConfluentHeader
	id, payload, err := header.DecodeID(payload)
	if err != nil {
		return "", err
	}
	s, err := cl.SchemaByID(ctx, id)
	if err == nil && s.Type == sr.TypeProtobuf {
		_, payload, err = header.DecodeIndex(payload, 1)
	}
	if err != nil {
		return "", err
	}
	c, err := codecOf(ctx, cl, s)
	if err != nil {
		return "", err
	}
	text, err := c.decode(payload)
	return string(text), err
}

// codec converts between JSON and the encoding of one schema.
type codec struct{ encode, decode func([]byte) ([]byte, error) }

// codecOf fetches the schema's one reference, and returns the schema's codec.
func codecOf(ctx context.Context, cl *sr.Client, s sr.Schema) (codec, error) {
	to := s.References[0]
	imported, err := cl.SchemaByVersion(ctx, to.Subject, to.Version)
	switch {
	case err != nil:
		return codec{}, err
	case s.Type == sr.TypeAvro:
		return avroCodec(imported.Schema.Schema, s.Schema)
	case s.Type == sr.TypeProtobuf:
		return protobufCodec(ctx, map[string]string{"root.proto": s.Schema, to.Name: imported.Schema.Schema})
	}
	same := func(text []byte) ([]byte, error) { return text, nil }
	return codec{same, same}, nil
}

func avroCodec(imported, text string) (codec, error) {
	var cache avrolib.SchemaCache
	if _, err := cache.Parse(imported); err != nil {
		return codec{}, fmt.Errorf("the import: %w", err)
	}
	s, err := cache.Parse(text)
	return codec{
		encode: func(text []byte) ([]byte, error) {
			var value any
			if err := json.Unmarshal(text, &value); err != nil {
				return nil, err
			}
			return s.Encode(value)
		},
		decode: func(payload []byte) ([]byte, error) {
			var value any
			if _, err := s.Decode(payload, &value); err != nil {
				return nil, err
			}
			return json.Marshal(value)
		},
	}, err
}

func protobufCodec(ctx context.Context, texts map[string]string) (codec, error) {
	compiler := protocompile.Compiler{Resolver: &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(texts)}}
	files, err := compiler.Compile(ctx, "root.proto")
	if err != nil {
		return codec{}, err
	}
	convert := func(read func([]byte, proto.Message) error, write func(proto.Message) ([]byte, error)) func([]byte) ([]byte, error) {
		return func(in []byte) ([]byte, error) {
			m := dynamicpb.NewMessage(files[0].Messages().Get(0))
			if err := read(in, m); err != nil {
				return nil, err
			}
			return write(m)
		}
	}
	return codec{convert(protojson.Unmarshal, proto.Marshal), convert(proto.Unmarshal, protojson.Marshal)}, nil
}
