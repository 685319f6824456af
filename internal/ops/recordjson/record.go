// Package recordjson defines the JSON form of a record. `holdfast consume` prints this form, the console's downloads
// contain it, and `holdfast produce -f jsonl` reads it.
package recordjson

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/decode"
)

// Record is the JSON form of a record.
type Record struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	Offset      int64  `json:"offset"`
	LeaderEpoch int32  `json:"leader_epoch"`
	Timestamp   int64  `json:"timestamp"` // milliseconds since 1970
	// Delivery is the delivery count, set only in a share group.
	Delivery    int32    `json:"delivery_count,omitempty"`
	Headers     []Header `json:"headers,omitempty"`
	Key         *string  `json:"key,omitempty"`
	KeyBase64   string   `json:"key_base64,omitempty"`
	KeySize     *int     `json:"key_size,omitempty"`
	Value       *string  `json:"value"`
	ValueBase64 string   `json:"value_base64,omitempty"`
	ValueSize   *int     `json:"value_size,omitempty"`
	Decoding
}

// Header is the JSON form of a record header.
type Header struct {
	Key string `json:"key"`
	// KeyBase64 is set in addition to Key if the key is not valid UTF-8, which JSON would alter.
	KeyBase64   string  `json:"key_base64,omitempty"`
	Value       *string `json:"value"`
	ValueBase64 string  `json:"value_base64,omitempty"`
}

// Decoding holds the fields that --decode adds to a record's JSON output.
type Decoding struct {
	KeySchema        *Schema         `json:"key_schema,omitempty"`
	KeyDecoded       json.RawMessage `json:"key_decoded,omitempty"`
	KeyDecodeError   string          `json:"key_decode_error,omitempty"`
	ValueSchema      *Schema         `json:"value_schema,omitempty"`
	ValueDecoded     json.RawMessage `json:"value_decoded,omitempty"`
	ValueDecodeError string          `json:"value_decode_error,omitempty"`
}

// Schema identifies the schema with which a key or value was decoded.
type Schema struct {
	Format decode.Format `json:"format"`
	ID     uint32        `json:"id,omitempty"`
	GUID   string        `json:"guid,omitempty"`
	Name   string        `json:"name,omitempty"`
	// LongsAsStrings is true if strings in the decoded form may stand for numbers.
	LongsAsStrings bool `json:"longs_as_strings,omitempty"`
}

// Of returns the JSON form of a record, with the results of decoding its key and value.
func Of(r *kgo.Record, decoded decode.Results) Record {
	x := Record{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, LeaderEpoch: r.LeaderEpoch,
		Timestamp: r.Timestamp.UnixMilli(), Decoding: decodingOf(decoded)}
	x.Key, x.KeyBase64 = Printable(r.Key)
	x.Value, x.ValueBase64 = Printable(r.Value)
	for _, h := range r.Headers {
		x.Headers = append(x.Headers, HeaderOf(h.Key, h.Value))
	}
	return x
}

// HeaderOf converts a record header to a form that JSON can represent without loss.
func HeaderOf(key string, value []byte) Header {
	h := Header{Key: key}
	_, h.KeyBase64 = Printable([]byte(key))
	h.Value, h.ValueBase64 = Printable(value)
	return h
}

// Printable returns the bytes as text if they are valid UTF-8, and otherwise nil and their base64 encoding. For nil
// bytes it returns nil and "".
func Printable(b []byte) (text *string, encoded string) {
	if b == nil {
		return nil, ""
	}
	if !utf8.Valid(b) {
		return nil, base64.StdEncoding.EncodeToString(b)
	}
	s := string(b)
	return &s, ""
}

func decodingOf(got decode.Results) Decoding {
	return Decoding{KeySchema: schemaOf(got.Key), KeyDecoded: got.Key.JSON, KeyDecodeError: got.Key.Reason(),
		ValueSchema: schemaOf(got.Value), ValueDecoded: got.Value.JSON, ValueDecodeError: got.Value.Reason()}
}

func schemaOf(got decode.Result) *Schema {
	if got.Outcome != decode.Decoded || got.Format == decode.Number {
		return nil
	}
	return &Schema{Format: got.Format, ID: got.ID.Number, GUID: got.ID.GUID, Name: got.Message, LongsAsStrings: got.LongsAsStrings}
}

// NewEncoder returns an encoder that writes JSON which is safe to print in a terminal.
func NewEncoder(to io.Writer) *json.Encoder {
	enc := json.NewEncoder(c1Escaper{to})
	enc.SetEscapeHTML(false)
	return enc
}

// c1Escaper is a writer that escapes C1 control characters in JSON. Each Write must be one whole JSON value.
type c1Escaper struct{ to io.Writer }

func (e c1Escaper) Write(text []byte) (int, error) {
	if _, err := e.to.Write(EscapeC1(text)); err != nil {
		return 0, err
	}
	return len(text), nil
}

// EscapeC1 escapes the control characters U+0080 to U+009F in JSON text. JSON allows them in strings, but a
// terminal would interpret them.
func EscapeC1(text []byte) []byte {
	const lead, last = 0xc2, 0x9f // In UTF-8 these characters are 0xc2 followed by 0x80 to 0x9f.
	if bytes.IndexByte(text, lead) < 0 {
		return text
	}
	out := make([]byte, 0, len(text))
	for i, c := range text {
		if i > 0 && text[i-1] == lead && c <= last {
			out = fmt.Appendf(out[:len(out)-1], `\u%04x`, c)
		} else {
			out = append(out, c)
		}
	}
	return out
}
