package shell

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// isVisible reports whether a terminal shows the text and does nothing else. Control characters
// fail, as do bytes that are not UTF-8 (0x9b begins an escape sequence) and marks that turn the
// direction of writing.
func isVisible(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsGraphic(r) })
}

// Visible is a name on one line. One with characters that are not visible is written with Go's
// escapes.
func Visible(name string) string {
	if isVisible(name) {
		return name
	}
	quoted := strconv.QuoteToGraphic(name)
	return quoted[1 : len(quoted)-1]
}

// Lines is a message in which names may be: line breaks and tabs stay, and every other character
// that is not visible is written as its escape.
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
