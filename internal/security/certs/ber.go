package certs

import (
	"encoding/asn1"
	"errors"
)

// element is a value of ASN.1. Package asn1 reads only DER, and Bouncy Castle and Windows write
// PKCS12 in BER, with open lengths and strings in pieces. What is missing is the zero element.
type element struct {
	tag   byte
	whole []byte    // as it stands in the file
	body  []byte    // of a primitive one
	parts []element // of a constructed one
}

const (
	tagInteger     = 0x02
	tagOID         = 0x06
	tagSequence    = 0x30
	bitConstructed = 0x20
	lengthOpen     = 0x80 // two zeros end the value; above it, the number of bytes of the length
	depthMax       = 24   // a PKCS12 file has about ten
)

var errMalformed = errors.New("it cannot be read as PKCS12, JKS or PEM: it is something else, damaged, or still being written")

// readSequence reads a sequence that fills data.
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
	if data[1] == lengthOpen {
		for rest = data[2:]; len(rest) < 2 || rest[0] != 0 || rest[1] != 0; {
			var part element
			if part, rest, ok = readElement(rest, depth+1); !ok {
				return element{}, nil, false
			}
			e.parts = append(e.parts, part)
		}
		e.whole = data[:len(data)-len(rest)+2]
		return e, rest[2:], e.tag&bitConstructed != 0
	}
	body, rest, ok := cutBody(data[1:])
	e.whole = data[:len(data)-len(rest)]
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

// cutBody takes a length, and as many bytes, off data.
func cutBody(data []byte) (body, rest []byte, ok bool) {
	length, data := uint64(data[0]), data[1:]
	if length > lengthOpen {
		size := int(length - lengthOpen)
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

// at goes down: at(1, 0) is the first part of the second part.
func (e element) at(path ...int) element {
	for _, i := range path {
		if i >= len(e.parts) {
			return element{}
		}
		e = e.parts[i]
	}
	return e
}

// octets are those of a string, also of one in pieces or inside a tag.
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

// oid is an object identifier with dots; empty: it is none.
func (e element) oid() string {
	var id asn1.ObjectIdentifier
	if _, err := asn1.Unmarshal(e.whole, &id); e.tag != tagOID || err != nil {
		return ""
	}
	return id.String()
}

// count is an integer from 1 to most; 0: it is none of these.
func (e element) count(most int) int {
	if e.tag != tagInteger || len(e.body) > 4 || bigEndian(e.body) > uint64(most) {
		return 0
	}
	return int(bigEndian(e.body))
}
