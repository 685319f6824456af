package schema

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"iter"
)

// Type is the format of a schema.
type Type string

// The supported schema formats.
const (
	Avro     Type = "AVRO"
	Protobuf Type = "PROTOBUF"
	JSON     Type = "JSON"
)

// ID is the schema id that serializers put into each record. It is always positive.
type ID int32

// Schema ids that this registry generates are in the range [IDMin, IDEnd). The range is above the sequential ids of
// other registries, and leaves room for a registry that later continues counting from these ids.
const (
	IDMin ID = 1 << 24
	IDEnd ID = 1 << 30
)

// Sum is the content hash of a schema. Two schemas with the same sum are the same schema. Package schemaformats
// computes it.
type Sum [sha256.Size]byte

// MarshalText encodes the sum as hexadecimal digits.
func (s Sum) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, s[:]), nil }

// UnmarshalText decodes a sum from hexadecimal digits.
func (s *Sum) UnmarshalText(text []byte) error {
	if len(text) != hex.EncodedLen(len(s)) {
		return fmt.Errorf("a sum has %d hex digits, not %d", hex.EncodedLen(len(s)), len(text))
	}
	_, err := hex.Decode(s[:], text)
	return err
}

// GUID returns the GUID that this registry assigns to a schema with this sum. It is a version 8 UUID.
func (s Sum) GUID() string {
	b := s[16:]
	b[6], b[8] = b[6]&0x0f|0x80, b[8]&0x3f|0x80
	return formatGUID([16]byte(b))
}

// IDs returns the infinite sequence of candidate ids for a schema with this sum. The schema gets the first
// candidate that is not in use.
func (s Sum) IDs() iter.Seq[ID] {
	return func(yield func(ID) bool) {
		next := s
		for yield(IDMin + ID(binary.BigEndian.Uint64(next[:])%uint64(IDEnd-IDMin))) {
			next = sha256.Sum256(next[:])
		}
	}
}

// Schema is a registered schema: its id, text, references and metadata.
type Schema struct {
	ID   ID     `json:"id"`
	GUID string `json:"guid,omitzero"`
	Sum  Sum    `json:"sum,omitzero"`
	// IsDisputed is true if the source of a mirror link or of a restore had a different schema under this id.
	// Records from that source may need the other schema.
	IsDisputed bool `json:"disputed,omitzero"`
	// IsErased is true if the schema's content was erased. Only the id, GUID, sum and flags remain, so that the id
	// is never reused for another schema.
	IsErased   bool            `json:"erased,omitzero"`
	Type       Type            `json:"schemaType,omitzero"`
	Text       string          `json:"schema,omitzero"`
	References []Reference     `json:"references,omitzero"`
	Metadata   json.RawMessage `json:"metadata,omitzero"`
}

// Reference points from one schema to another schema that it imports. Clients only see Name, Subject and Version.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int32  `json:"version"`
	ID      ID     `json:"id,omitzero"`
	Sum     Sum    `json:"sum,omitzero"`
}

// Size returns the number of bytes of the schema that count toward BytesMax.
func (s *Schema) Size() int {
	size := len(s.Text) + len(s.Metadata)
	for _, r := range s.References {
		size += len(r.Name) + len(r.Subject)
	}
	return size
}
