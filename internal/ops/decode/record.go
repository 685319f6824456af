package decode

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/decode/schemalookup"
)

// KeyHeader and ValueHeader name the record headers in which a serializer may put the schema id, instead of
// prefixing it to the data.
const (
	KeyHeader   = "__key_schema_id"
	ValueHeader = "__value_schema_id"
)

// Record holds the parts of a Kafka record that decoding needs. Decoding neither modifies nor retains the bytes.
type Record struct {
	Key, Value     []byte
	KeyID, ValueID []byte // KeyID and ValueID are the values of the headers KeyHeader and ValueHeader, or nil if absent.
}

// Of converts a franz-go record to a Record.
func Of(r *kgo.Record) Record {
	record := Record{Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		record.AddHeader(h.Key, h.Value)
	}
	return record
}

// AddHeader stores a record header if it carries a schema id, and ignores other headers. If a name repeats, the
// last value wins.
func (r *Record) AddHeader(name string, value []byte) {
	switch name {
	case KeyHeader:
		r.KeyID = value
	case ValueHeader:
		r.ValueID = value
	}
}

// frame is a key or value split into its schema id and its payload.
type frame struct {
	id       schemalookup.ID
	payload  []byte // payload starts with the Protobuf message indexes, if any, unless inHeader is true.
	inHeader bool
	indexes  []byte // indexes holds the bytes after the schema id in the header.
}

const (
	magicNumber, numberSize = 0, 1 + 4
	magicGUID, guidSize     = 1, 1 + 16
)

var errHeader = errors.New("the header with its schema id is malformed")

// frameOf extracts the schema id from the header, or else from the start of the data. A GUID is recognised only in
// a header, because too much other data begins with its magic byte 1.
func frameOf(data, header []byte) (f frame, found bool, err error) {
	switch {
	case header == nil && hasNumber(data):
		return frame{id: numberOf(data), payload: data[numberSize:]}, true, nil
	case header == nil:
		return frame{payload: data}, false, nil
	case hasNumber(header):
		return frame{id: numberOf(header), payload: data, inHeader: true, indexes: header[numberSize:]}, true, nil
	case len(header) >= guidSize && header[0] == magicGUID:
		g := header[1:guidSize]
		id := schemalookup.ID{GUID: fmt.Sprintf("%x-%x-%x-%x-%x", g[:4], g[4:6], g[6:8], g[8:10], g[10:])}
		return frame{id: id, payload: data, inHeader: true, indexes: header[guidSize:]}, true, nil
	}
	return frame{}, false, errHeader
}

// IDOf returns the schema id of a key or value, given its schema id header. It returns the zero ID for null, for
// data without an id, and for a small binary number, whose leading zeros read as the id 0.
func IDOf(data, header []byte) (schemalookup.ID, error) {
	if data == nil {
		return schemalookup.ID{}, nil
	}
	f, _, err := frameOf(data, header)
	return f.id, err
}

// PayloadOf returns a key or value without its schema id, but with any Protobuf message indexes. It returns nil if the
// schema id header is malformed.
func PayloadOf(data, header []byte) []byte {
	f, _, _ := frameOf(data, header)
	return slices.Concat(f.indexes, f.payload)
}

func hasNumber(b []byte) bool { return len(b) >= numberSize && b[0] == magicNumber }

func numberOf(b []byte) schemalookup.ID {
	return schemalookup.ID{Number: binary.BigEndian.Uint32(b[1:])}
}
