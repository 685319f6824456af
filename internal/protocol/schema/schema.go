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

// The formats.
const (
	Avro     Type = "AVRO"
	Protobuf Type = "PROTOBUF"
	JSON     Type = "JSON"
)

// ID is what a record names its schema by. It is positive.
type ID int32

// Ids that are made here lie above those that other registries count, and leave room for one that counts on from them.
const (
	IDMin ID = 1 << 24
	IDEnd ID = 1 << 30
)

// Sum is the meaning of a schema: two with one sum are the same. Package formats makes it.
type Sum [sha256.Size]byte

// MarshalText writes hex digits.
func (s Sum) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, s[:]), nil }

// UnmarshalText reads them.
func (s *Sum) UnmarshalText(text []byte) error {
	if len(text) != hex.EncodedLen(len(s)) {
		return fmt.Errorf("a sum has %d hex digits, not %d", hex.EncodedLen(len(s)), len(text))
	}
	_, err := hex.Decode(s[:], text)
	return err
}

// GUID is the one that is made here: a UUID of version 8.
func (s Sum) GUID() string {
	b := s[16:]
	b[6], b[8] = b[6]&0x0f|0x80, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// IDs are the ids that a schema may get, without end. It gets the first one that is free.
func (s Sum) IDs() iter.Seq[ID] {
	return func(yield func(ID) bool) {
		next := s
		for yield(IDMin + ID(binary.BigEndian.Uint64(next[:])%uint64(IDEnd-IDMin))) {
			next = sha256.Sum256(next[:])
		}
	}
}

// Schema is what an id stands for.
type Schema struct {
	ID   ID     `json:"id"`
	GUID string `json:"guid,omitzero"`
	Sum  Sum    `json:"sum,omitzero"`
	// IsDisputed: the source of a link or a restore had another schema under this id, and its records may mean that one.
	IsDisputed bool `json:"disputed,omitzero"`
	// IsErased: only the fields above are left, so that the id gets no other meaning.
	IsErased   bool            `json:"erased,omitzero"`
	Type       Type            `json:"schemaType,omitzero"`
	Text       string          `json:"schema,omitzero"`
	References []Reference     `json:"references,omitzero"`
	Metadata   json.RawMessage `json:"metadata,omitzero"`
}

// Reference is how a schema names another one. Clients know only the first three fields.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int32  `json:"version"`
	ID      ID     `json:"id,omitzero"`
	Sum     Sum    `json:"sum,omitzero"`
}

// Size is how many bytes of a schema count towards BytesMax.
func (s *Schema) Size() int {
	size := len(s.Text) + len(s.Metadata)
	for _, r := range s.References {
		size += len(r.Name) + len(r.Subject)
	}
	return size
}
