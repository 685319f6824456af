package certs

import (
	"encoding/asn1"
	"errors"
)

// element is a parsed ASN.1 value in BER. Go's encoding/asn1 reads only DER, but Bouncy Castle and Windows write
// PKCS12 in BER, with indefinite lengths and segmented strings. The zero element represents a missing value.
type element struct {
	tag     byte
	encoded []byte    // the complete encoding, with tag and length
	body    []byte    // the content of a primitive value
	parts   []element // the children of a constructed value
}

const (
	tagInteger     = 0x02
	tagOID         = 0x06
	tagSequence    = 0x30
	bitConstructed = 0x20
	// lengthIndefinite is the length byte of a value that ends with two zero bytes. In a larger length byte, the
	// low bits count the length bytes that follow.
	lengthIndefinite = 0x80
	depthMax         = 24 // depthMax limits nesting. A PKCS12 file has about ten levels.
)

var errMalformed = errors.New("it cannot be read as PKCS12, JKS or PEM: it is something else, damaged, or still being written")

// readSequence parses data as exactly one ASN.1 SEQUENCE with no trailing bytes.
func readSequence(data []byte) (element, error) {
	e, rest, ok := readElement(data, 0)
	if !ok || len(rest) > 0 || e.tag != tagSequence {
		return element{}, errMalformed
	}
	return e, nil
}

func readElement(data []byte, depth int) (e element, rest []byte, ok bool) {
	if len(data) < 2 || depth > depthMax {
		return element{}, nil, false
	}
	e.tag = data[0]
	if data[1] == lengthIndefinite {
		for rest = data[2:]; len(rest) < 2 || rest[0] != 0 || rest[1] != 0; {
			var part element
			if part, rest, ok = readElement(rest, depth+1); !ok {
				return element{}, nil, false
			}
			e.parts = append(e.parts, part)
		}
		e.encoded = data[:len(data)-len(rest)+2]
		return e, rest[2:], e.tag&bitConstructed != 0
	}
	body, rest, ok := cutBody(data[1:])
	e.encoded = data[:len(data)-len(rest)]
	if e.tag&bitConstructed == 0 {
		e.body = body
		return e, rest, ok
	}
	for ok && len(body) > 0 {
		var part element
		part, body, ok = readElement(body, depth+1)
		e.parts = append(e.parts, part)
	}
	return e, rest, ok
}

// cutBody reads a BER definite length from the start of data, and returns that many following bytes and the
// remainder.
func cutBody(data []byte) (body, rest []byte, ok bool) {
	length, data := uint64(data[0]), data[1:]
	if length > lengthIndefinite {
		size := int(length - lengthIndefinite)
		if size > 4 || size > len(data) {
			return nil, nil, false
		}
		length, data = bigEndian(data[:size]), data[size:]
	}
	if length > uint64(len(data)) {
		return nil, nil, false
	}
	return data[:length], data[length:], true
}

func bigEndian(digits []byte) (n uint64) {
	for _, d := range digits {
		n = n<<8 | uint64(d)
	}
	return n
}

// at returns the descendant at the given child indexes, or the zero element if there is none. For example, at(1, 0)
// is the first child of the second child.
func (e element) at(path ...int) element {
	for _, i := range path {
		if i >= len(e.parts) {
			return element{}
		}
		e = e.parts[i]
	}
	return e
}

// octets returns the bytes of an ASN.1 string, even if the string is segmented or wrapped in an explicit tag.
func (e element) octets() []byte {
	if e.tag&bitConstructed == 0 {
		return e.body
	}
	var all []byte
	for _, p := range e.parts {
		all = append(all, p.octets()...)
	}
	return all
}

// oid returns the element as an object identifier in dotted form, or "" if the element is not an object identifier.
func (e element) oid() string {
	var id asn1.ObjectIdentifier
	if _, err := asn1.Unmarshal(e.encoded, &id); e.tag != tagOID || err != nil {
		return ""
	}
	return id.String()
}

// positiveInt returns the element's value if the element is an integer from 1 to `most`, and 0 otherwise.
func (e element) positiveInt(most int) int {
	if e.tag != tagInteger || len(e.body) > 4 || bigEndian(e.body) > uint64(most) {
		return 0
	}
	return int(bigEndian(e.body))
}
