package shell

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// isVisible reports whether a terminal would only display the text, without interpreting any of it. The result is
// false for control characters, invalid UTF-8 (0x9b begins an escape sequence) and marks that change the writing
// direction.
func isVisible(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsGraphic(r) })
}

// Visible returns the name as a single line that is safe to print. A name with non-printable characters is written
// with Go's escape sequences.
func Visible(name string) string {
	if isVisible(name) {
		return name
	}
	quoted := strconv.QuoteToGraphic(name)
	return quoted[1 : len(quoted)-1]
}

// Lines makes a message that may contain untrusted names safe to print. It keeps line breaks and tabs, and escapes
// every other non-printable character.
func Lines(text string) string {
	var out strings.Builder
	out.Grow(len(text))
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		if r == '\n' || r == '\t' {
			out.WriteRune(r)
		} else {
			out.WriteString(Visible(text[:size]))
		}
		text = text[size:]
	}
	return out.String()
}
