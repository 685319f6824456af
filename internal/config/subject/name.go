package subject

import (
	"encoding/asn1"
	"encoding/hex"
	"errors"
	"strings"
	"unicode/utf8"
)

// attribute is one component of a distinguished name, such as CN=alice.
type attribute struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// relativeSET is one level of a distinguished name (an RDN), which almost always has a single attribute. The suffix
// SET makes encoding/asn1 decode the type as an ASN.1 set.
type relativeSET []attribute

// keywords maps the object identifiers of well-known attributes to their RFC 2253 keywords.
var keywords = map[string]string{
	"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O", "2.5.4.11": "OU",
	"0.9.2342.19200300.100.1.25": "DC", "0.9.2342.19200300.100.1.1": "UID",
}

// Name formats the encoded subject of a certificate (x509.Certificate.RawSubject) as Java does by default: in RFC
// 2253 form, with the last RDN first.
func Name(raw []byte) (string, error) {
	var levels []relativeSET
	if rest, err := asn1.Unmarshal(raw, &levels); err != nil || len(rest) > 0 {
		return "", errors.New("the subject of the certificate cannot be read")
	}
	var out strings.Builder
	for i := len(levels) - 1; i >= 0; i-- {
		for j, a := range levels[i] {
			switch {
			case j > 0:
				out.WriteByte('+')
			case out.Len() > 0:
				out.WriteByte(',')
			}
			if err := a.write(&out); err != nil {
				return "", err
			}
		}
	}
	return out.String(), nil
}

func (a attribute) write(out *strings.Builder) error {
	word := keywords[a.Type.String()]
	if word == "" || !isText(a.Value.Tag) {
		if word == "" {
			word = a.Type.String()
		}
		out.WriteString(word + "=#" + hex.EncodeToString(a.Value.FullBytes))
		return nil
	}
	if !utf8.Valid(a.Value.Bytes) {
		return errors.New("the subject of the certificate is not valid UTF-8")
	}
	out.WriteString(word + "=" + escape(string(a.Value.Bytes)))
	return nil
}

// isText reports whether Java formats a value with this ASN.1 tag as text rather than as hex.
func isText(tag int) bool {
	switch tag {
	case asn1.TagPrintableString, asn1.TagUTF8String, asn1.TagT61String, asn1.TagIA5String, asn1.TagGeneralString, asn1.TagBMPString:
		return true
	}
	return false
}

// escape puts a backslash before each character that is special in a distinguished name, and before leading and
// trailing spaces.
func escape(text string) string {
	inner := strings.Trim(text, " \r")
	lead := len(text) - len(strings.TrimLeft(text, " \r"))
	var out strings.Builder
	for i := range len(text) {
		switch c := text[i]; {
		case i < lead || i >= lead+len(inner):
			out.WriteByte('\\')
			out.WriteByte(c)
		case strings.IndexByte(`,=+<>#;"\`, c) >= 0:
			out.WriteByte('\\')
			out.WriteByte(c)
		case c == 0:
			out.WriteString(`\00`)
		default:
			out.WriteByte(c)
		}
	}
	return out.String()
}
