package recordpages

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/scan"
)

// These are the formats that only the form for editing a copy has.
const (
	asDecoded = "decoded" // asDecoded is JSON that is encoded with the original's schema.
	asNull    = "null"
	asRemoved = "removed"
)

// editBytesMax limits the text in that form. A browser sends up to six bytes for each, which must fit into a request.
const editBytesMax = 256 << 10

// editField is a key, value or header in the form for editing a copy.
type editField struct {
	part
	Text, Format string // Format is empty if the part is too large to edit.
	isEdited     bool
}

// editFieldsOf returns the fields for a record, with the user's input from `posted`. A field that is missing there, or that
// comes back as it was sent, is not edited.
func editFieldsOf(e scan.Entry, posted url.Values) (fields []editField) {
	left := editBytesMax
	for _, p := range partsOf(e) {
		f := editField{part: p}
		if text, format := editableText(p.Field); len(text) <= left && !p.IsClipped() && !readable(p.Field).IsClipped() {
			f.Text, f.Format, left = text, format, left-len(text)
		}
		if text, format := withLF(posted.Get(p.ID)), posted.Get(p.ID+"-as"); format != "" && (text != f.Text || format != f.Format) {
			f.Text, f.Format, f.isEdited = text, format, true
		}
		fields = append(fields, f)
	}
	return fields
}

func withLF(text string) string { return strings.ReplaceAll(text, "\r\n", "\n") }

// hasOnlyCRLF reports whether b has line breaks, and all of them are CRLF.
func hasOnlyCRLF(b []byte) bool {
	n := bytes.Count(b, []byte("\r\n"))
	return n > 0 && n == bytes.Count(b, []byte("\r")) && n == bytes.Count(b, []byte("\n"))
}

// editableText returns a field in a format that a browser sends back unchanged. Browsers make all line breaks alike, so
// text with mixed line breaks is edited in hex.
func editableText(f scan.Field) (text, format string) {
	_, isText := textOf(f)
	switch {
	case f.IsNull():
		return "", asNull
	case isDecoded(f) && f.Decoded.Format == decode.JSON: // The stored text is edited, so that it keeps its spacing.
		stored := f.Bytes
		if bytes.HasPrefix(stored, []byte{0}) { // Otherwise the schema id is in a header.
			stored = decode.PayloadOf(stored, nil)
		}
		return strings.ReplaceAll(string(stored), "\r", ""), asDecoded
	case isDecoded(f):
		var indented bytes.Buffer
		// A large document stays on one line, because indenting can multiply its size by its depth.
		if doc := f.Decoded.Text.Bytes; len(doc) > 4<<10 || json.Indent(&indented, doc, "", "  ") != nil {
			return string(doc), asDecoded
		}
		return indented.String(), asDecoded
	case !isText, bytes.Contains(f.Bytes, []byte("\r")) && !hasOnlyCRLF(f.Bytes):
		return fmt.Sprintf("% x", f.Bytes), viewHex
	case isJSON(f.Bytes, false):
		return withLF(string(f.Bytes)), viewJSON
	}
	return withLF(string(f.Bytes)), viewText
}

// name returns what messages call the field.
func (f editField) name() string {
	if f.IsHeader() {
		return "header " + f.Title
	}
	return f.ID
}

// parse returns the bytes of an edited field, or the JSON to encode if its format has a schema.
func (f editField) parse() ([]byte, error) {
	name := f.name()
	switch original, _ := editableText(f.Field); {
	case f.IsClipped():
		return nil, failure.Usagef("the %s is too large to edit here; use `holdfast produce`", name)
	case f.Format == asRemoved && f.IsHeader(), f.Format == asNull && (f.Text == "" || f.Text == original):
		return nil, nil
	case f.Format == asNull:
		return nil, failure.Usagef("the %s has new text, but the format Null; empty the field, or choose another format", name)
	case f.Format == asDecoded && !f.IsHeader():
		return parseBytes(name, f.Text, viewJSON)
	}
	b, err := parseBytes(name, f.Text, f.Format)
	if (f.Format == viewText || f.Format == viewJSON) && hasOnlyCRLF(f.Bytes) {
		b = []byte(strings.ReplaceAll(string(b), "\n", "\r\n"))
	}
	return b, err
}

// Formats returns the formats that the form offers for the field.
func (f editField) Formats() []option {
	list := []option{{viewText, "Text"}, {viewJSON, "JSON, as typed"}, {viewHex, "Hex"}, {asNull, "Null"}}
	if f.IsHeader() {
		return append(list, option{asRemoved, "Remove this header"})
	}
	if isDecoded(f.Field) || f.Format == asDecoded {
		list = append(list, option{asDecoded, "JSON, with the original's schema"})
	}
	return append(list, option{asSchema, "JSON, with the topic's schema"})
}

// Rows returns the height of the field's text area.
func (f editField) Rows() int {
	rows := 1 + strings.Count(f.Text, "\n") + len(f.Text)/90
	if f.ID == valueID {
		return min(max(rows, 6), 24)
	}
	return min(rows, 5)
}
