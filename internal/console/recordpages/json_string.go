package recordpages

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strings"

	"holdfast/internal/platform/shell"
)

// jsonEscape matches one escape sequence of JSON, or the two of a surrogate pair.
var jsonEscape = regexp.MustCompile(`\\u[dD][89abAB][[:xdigit:]]{2}\\u[dD][c-fC-F][[:xdigit:]]{2}|\\u[[:xdigit:]]{4}|\\.`)

// structural holds the characters that could be mistaken for JSON's own syntax or layout if they were not escaped.
const structural = "\"\\\n\t"

// unescape replaces the escapes of visible characters in JSON, which may be clipped. The result is equivalent JSON,
// unless `all` is true, which also replaces the escapes of the structural characters.
func unescape(text []byte, all bool) []byte {
	if bytes.IndexByte(text, '\\') < 0 {
		return text
	}
	return jsonEscape.ReplaceAllFunc(text, func(escape []byte) []byte {
		var char string
		err := json.Unmarshal([]byte(`"`+string(escape)+`"`), &char)
		isLoneSurrogate := char == "\ufffd"
		if err != nil || isLoneSurrogate || shell.Lines(char) != char || !all && strings.Contains(structural, char) {
			return escape
		}
		return []byte(char)
	})
}

// stringSpan formats a JSON string for reading. A string with structural characters gets a class that draws a box around
// it, so that its content cannot pass for further fields.
func stringSpan(token []byte) textSpan {
	plain := unescape(token, true)
	if bytes.Equal(plain, unescape(token, false)) {
		return textSpan{"rec-string", shell.Lines(string(plain))}
	}
	return textSpan{"rec-string rec-unescaped", shell.Lines(string(plain))}
}
