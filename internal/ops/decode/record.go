package decode

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/decode/schemalookup"
	wireschema "holdfast/internal/protocol/schema"
)

// KeyHeader and ValueHeader name the record headers that may hold a schema id.
const KeyHeader, ValueHeader = wireschema.KeyHeader, wireschema.ValueHeader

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
	h := wireschema.IDHeaders{Key: r.KeyID, Value: r.ValueID}
	h.Add(name, value)
	r.KeyID, r.ValueID = h.Key, h.Value
}

// frame is a key or value split into its schema id and its payload.
type frame struct {
	id       schemalookup.ID
	payload  []byte // payload starts with the Protobuf message indexes, if any, unless inHeader is true.
	inHeader bool
	indexes  []byte // indexes holds the bytes after the schema id in the header.
}

// frameOf splits a key or value by the rule that the brokers also validate with.
func frameOf(data, header []byte) (_ frame, found bool, err error) {
	f, found, err := wireschema.FrameOf(data, header)
	id := schemalookup.ID{Number: f.ID.Number}
	if f.ID.IsGUID {
		id.GUID = f.ID.String()
	}
	return frame{id: id, payload: f.Payload, inHeader: f.InHeader, indexes: f.Indexes}, found, err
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
