package decode

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/decode/registry"
)

// The headers in which a serializer may put the schema id, instead of in front of the bytes.
const (
	KeyHeader   = "__key_schema_id"
	ValueHeader = "__value_schema_id"
)

// Record is what decoding needs of a record. Nothing of it is changed or kept.
type Record struct {
	Key, Value     []byte
	KeyID, ValueID []byte // the values of KeyHeader and ValueHeader; nil: there is none
}

// Of takes a record of the client library.
func Of(r *kgo.Record) Record {
	record := Record{Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		record.AddHeader(h.Key, h.Value)
	}
	return record
}

// AddHeader notes a header if it holds a schema id. The last of a name counts.
func (r *Record) AddHeader(name string, value []byte) {
	switch name {
	case KeyHeader:
		r.KeyID = value
	case ValueHeader:
		r.ValueID = value
	}
}

// frame is a key or a value with a schema id.
type frame struct {
	id       registry.ID
	payload  []byte // Protobuf's message indexes are in front of it, unless inHeader
	inHeader bool
	indexes  []byte // what follows the id in the header
}

const (
	magicNumber, numberSize = 0, 1 + 4
	magicGUID, guidSize     = 1, 1 + 16
)

var errHeader = errors.New("the header with its schema id is malformed")

// frameOf finds the schema id. A GUID counts only in a header: too much else begins with a 1.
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
		id := registry.ID{GUID: fmt.Sprintf("%x-%x-%x-%x-%x", g[:4], g[4:6], g[6:8], g[8:10], g[10:])}
		return frame{id: id, payload: data, inHeader: true, indexes: header[guidSize:]}, true, nil
	}
	return frame{}, false, errHeader
}

// IDOf is the schema id of a key or a value, given its id header. It is the zero value for a null, for bytes without an id, and for a
// small binary number.
func IDOf(data, header []byte) (registry.ID, error) {
	if data == nil {
		return registry.ID{}, nil
	}
	f, _, err := frameOf(data, header)
	return f.id, err
}

func hasNumber(b []byte) bool { return len(b) >= numberSize && b[0] == magicNumber }

func numberOf(b []byte) registry.ID { return registry.ID{Number: binary.BigEndian.Uint32(b[1:])} }
