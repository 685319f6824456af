package decode

import (
	"fmt"

	"holdfast/internal/ops/decode/avro"
	"holdfast/internal/ops/decode/jsonout"
	"holdfast/internal/ops/decode/protobuf"
	"holdfast/internal/ops/decode/schemalookup"
)

// schema decodes the payloads that carry one schema id. It is safe for concurrent use.
type schema interface {
	format() Format
	// write writes the payload to w as JSON and returns the name of its type. A failure is recorded in w.
	write(w *jsonout.Writer, f frame) string
}

func parse(s schemalookup.Schema) (schema, error) {
	switch s.Type {
	case schemalookup.Avro:
		return parseAvro(s)
	case schemalookup.Protobuf:
		return parseProtobuf(s)
	case schemalookup.JSON:
		return jsonSchema{s.Title}, nil
	}
	return nil, fmt.Errorf("its type is %q", s.Type)
}

type avroSchema struct{ *avro.Schema }

func parseAvro(s schemalookup.Schema) (schema, error) {
	parsed, err := avro.ParseSource(s.Source())
	return avroSchema{parsed}, err
}

func (avroSchema) format() Format { return Avro }

func (s avroSchema) write(w *jsonout.Writer, f frame) string {
	s.DecodePayload(w, f.payload)
	return s.Name()
}

type protobufSchema struct{ *protobuf.File }

func parseProtobuf(s schemalookup.Schema) (schema, error) {
	file, err := protobuf.CompileSource(s.Source())
	return protobufSchema{file}, err
}

func (protobufSchema) format() Format { return Protobuf }

func (s protobufSchema) write(w *jsonout.Writer, f frame) string {
	if !f.inHeader {
		return writeIndexed(w, f.payload, s.At)
	}
	indexes, _, err := protobuf.CutIndexes(f.indexes)
	if err != nil {
		w.Fail(err)
		return ""
	}
	message, err := s.At(indexes)
	if err != nil {
		w.Fail(err)
		return ""
	}
	message.Decode(w, f.payload)
	return message.Name()
}

// jsonSchema stands for any JSON Schema. The payload is shown without being validated against the schema.
type jsonSchema struct{ title string }

func (jsonSchema) format() Format { return JSON }

func (s jsonSchema) write(w *jsonout.Writer, f frame) string {
	w.JSON(f.payload)
	if w.LongsAsStrings {
		w.QuoteLongNumbers()
	}
	return s.title
}
