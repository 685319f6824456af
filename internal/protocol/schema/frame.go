package schema

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
)

// KeyHeader and ValueHeader name the record headers in which a serializer may put the schema id, instead of
// prefixing it to the data.
const (
	KeyHeader   = "__key_schema_id"
	ValueHeader = "__value_schema_id"
)

// PrefixSize is the size of a numeric schema id in a record: a zero byte and four bytes.
const PrefixSize = 1 + 4

const (
	magicNumber, magicGUID = 0, 1
	guidSize               = 1 + 16
)

// IDHeaders holds the values of a record's headers KeyHeader and ValueHeader, or nil for one that is absent.
type IDHeaders struct{ Key, Value []byte }

// Add stores a record header if it carries a schema id. If a name repeats, the last value wins.
func (h *IDHeaders) Add(name string, value []byte) {
	switch name {
	case KeyHeader:
		h.Key = value
	case ValueHeader:
		h.Value = value
	}
}

// WireID is a schema id as a record carries it: a number or a GUID.
type WireID struct {
	Number uint32
	GUID   [16]byte
	IsGUID bool
}

// String returns the id as the registry's API writes it.
func (id WireID) String() string {
	if id.IsGUID {
		return formatGUID(id.GUID)
	}
	return strconv.FormatUint(uint64(id.Number), 10)
}

func formatGUID(g [16]byte) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", g[:4], g[4:6], g[6:8], g[8:10], g[10:])
}

// Frame is a key or value split into its schema id and its payload.
type Frame struct {
	ID       WireID
	Payload  []byte // Payload starts with the Protobuf message indexes, if any, unless InHeader is true.
	InHeader bool
	Indexes  []byte // Indexes holds the bytes after the schema id in the header.
}

var errHeader = errors.New("the header with its schema id is malformed")

// FrameOf extracts the schema id from the header, or else from the start of the data, as deserializers do. A GUID is
// recognised only in a header, because too much other data begins with its magic byte 1.
func FrameOf(data, header []byte) (f Frame, found bool, err error) {
	switch {
	case header == nil && hasNumber(data):
		return Frame{ID: numberOf(data), Payload: data[PrefixSize:]}, true, nil
	case header == nil:
		return Frame{Payload: data}, false, nil
	case hasNumber(header):
		return Frame{ID: numberOf(header), Payload: data, InHeader: true, Indexes: header[PrefixSize:]}, true, nil
	case len(header) >= guidSize && header[0] == magicGUID:
		id := WireID{GUID: [16]byte(header[1:]), IsGUID: true}
		return Frame{ID: id, Payload: data, InHeader: true, Indexes: header[guidSize:]}, true, nil
	}
	return Frame{}, false, errHeader
}

func hasNumber(b []byte) bool { return len(b) >= PrefixSize && b[0] == magicNumber }

func numberOf(b []byte) WireID { return WireID{Number: binary.BigEndian.Uint32(b[1:])} }
