package recordpages

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"unicode/utf8"

	"holdfast/internal/ops/scan"
	"holdfast/internal/platform/shell"
)

// These constants are the formats in which a record's key, value or header can be displayed.
const (
	viewJSON = "json"
	viewText = "text"
	viewHex  = "hex"
)

// formattedField is a key, value or header formatted for display. The template HTML-escapes its pieces.
type formattedField struct {
	View   string
	Pieces []textSpan
	// Bytes is the number of the field's bytes that Pieces covers. Size is the field's full size.
	Bytes, Size int
}

// textSpan is a run of text with one CSS class for syntax highlighting.
type textSpan struct{ Class, Text string }

// textOf returns the field's bytes, without a last UTF-8 character that clipping has split. `ok` is false if the
// field is binary.
func textOf(f scan.Field) (text []byte, ok bool) {
	text = f.Bytes
	for cut := 1; f.IsClipped() && cut < utf8.UTFMax && len(text) > 0 && !utf8.Valid(text); cut++ {
		text = text[:len(text)-1]
	}
	isControl := func(r rune) bool { return r < ' ' && !strings.ContainsRune("\t\n\r\x1b", r) }
	return text, utf8.Valid(text) && !bytes.ContainsFunc(text, isControl)
}

// searchTerm returns the text to enter in the search form to match the bytes b: the bytes themselves if they are
// printable, and otherwise hex with a 0x prefix.
func searchTerm(b []byte) string {
	if text := string(b); shell.Visible(text) == text {
		return text
	}
	return "0x" + hex.EncodeToString(b)
}

// line formats up to `most` bytes of a record field on a single line. Binary data is shown as hex, with half as
// many bytes.
func line(f scan.Field, most int) string {
	_, isText := textOf(f)
	if !isText {
		most /= 2
	}
	f.Bytes = f.Bytes[:min(most, len(f.Bytes))]
	text := "0x" + hex.EncodeToString(f.Bytes)
	if isText {
		f.Bytes, _ = textOf(f)
		shown := f.Bytes
		if isJSON(shown, f.IsClipped()) {
			shown = unescape(shown, false)
		}
		text = oneLine.Replace(shell.Lines(string(shown)))
	}
	if f.IsClipped() {
		text += "…"
	}
	return text
}

var oneLine = strings.NewReplacer("\n", `\n`, "\t", `\t`)

// content formats a record field in the given view, limiting JSON and hex to `lines` lines. An empty view picks the
// format automatically, and is the only view that shows schema-decoded data.
func content(f scan.Field, view string, lines int) formattedField {
	if view == "" {
		f = readable(f)
	}
	text, isText := textOf(f)
	switch {
	case view == viewHex, view != viewText && !isText:
		b := f.Bytes[:min(len(f.Bytes), 16*lines)]
		return formattedField{View: viewHex, Pieces: []textSpan{{Text: hex.Dump(b)}}, Bytes: len(b), Size: f.Size}
	case view != viewText && isJSON(text, f.IsClipped()):
		pieces, n := indent(text, lines)
		return formattedField{View: viewJSON, Pieces: pieces, Bytes: n, Size: f.Size}
	}
	return formattedField{View: viewText, Pieces: []textSpan{{Text: shell.Lines(string(text))}}, Bytes: len(text), Size: f.Size}
}

// isJSON reports whether the text is a JSON object, array or string or, if `isClipped` is true, the beginning of one.
func isJSON(text []byte, isClipped bool) bool {
	if start := bytes.TrimLeft(text, jsonSpace); len(start) == 0 || start[0] != '{' && start[0] != '[' && start[0] != '"' {
		return false
	}
	if json.Valid(text) {
		return true
	}
	return isClipped && errors.Is(json.NewDecoder(bytes.NewReader(text)).Decode(new(json.RawMessage)), io.ErrUnexpectedEOF)
}

const (
	jsonSpace = " \t\r\n"
	// depthMax limits the indentation depth of JSON. Without it, 4 KiB of brackets would expand to 8 MB of spaces.
	depthMax = 24
)

// indent pretty-prints JSON in at most `lines` lines, and also returns the number of input bytes used. It changes
// only white space and escapes, because decoding the JSON would round numbers, sort keys and drop duplicate keys.
func indent(text []byte, lines int) (pieces []textSpan, n int) {
	depth, last := 0, byte(0)
	for ; n < len(text); n += len(tokenAt(text[n:])) {
		token := tokenAt(text[n:])
		first := token[0]
		if strings.IndexByte(jsonSpace, first) >= 0 {
			continue
		}
		closes, opened := first == '}' || first == ']', last == '{' || last == '['
		if closes {
			depth--
		}
		if last == ',' || opened != closes {
			if lines--; lines <= 0 {
				break
			}
			pieces = append(pieces, textSpan{Text: "\n" + strings.Repeat("  ", min(depth, depthMax))})
		}
		if first == '{' || first == '[' {
			depth++
		}
		pieces, last = append(pieces, coloured(token, text[n+len(token):])), first
	}
	return pieces, n
}

// tokenAt returns the JSON token at the start of the text: a string, a number, a literal, or else a single byte.
func tokenAt(text []byte) []byte {
	if text[0] == '"' {
		for i := 1; i < len(text); i++ {
			switch text[i] {
			case '\\':
				i++
			case '"':
				return text[:i+1]
			}
		}
		return text
	}
	if end := bytes.IndexAny(text, `{}[]:,"`+jsonSpace); end >= 0 {
		return text[:max(1, end)]
	}
	return text
}

func coloured(token, rest []byte) textSpan {
	switch text := shell.Lines(string(token)); {
	case text == ":":
		return textSpan{Text: ": "}
	case strings.Contains("{}[],", text[:1]):
		return textSpan{Text: text}
	case text[0] != '"':
		return textSpan{"rec-literal", text}
	case bytes.HasPrefix(bytes.TrimLeft(rest, jsonSpace), []byte(":")):
		return textSpan{"rec-name", shell.Lines(string(unescape(token, false)))}
	default:
		return stringSpan(token)
	}
}
