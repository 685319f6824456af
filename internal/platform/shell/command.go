package shell

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// Command is a command line that a person may paste into a shell.
type Command struct {
	head  string
	names []string
	flags []string
}

// Holdfast is a command of this program. The words are the caller's own, such as "topic recover";
// the names may be anybody's.
func Holdfast(words string, names ...string) Command { return Program("holdfast", words, names...) }

// Program is Holdfast for a program that was started under another name.
func Program(program, words string, names ...string) Command {
	return Command{head: strings.TrimSpace(Word(program) + " " + words), names: names}
}

// With adds flags and their values.
func (c Command) With(words ...any) Command {
	c.flags = slices.Clip(c.flags)
	for _, w := range words {
		c.flags = append(c.flags, fmt.Sprint(w))
	}
	return c
}

// String is the line.
func (c Command) String() string {
	words := slices.Concat(c.names, c.flags)
	if slices.ContainsFunc(c.names, func(name string) bool { return strings.HasPrefix(name, "-") }) {
		words = slices.Concat(c.flags, []string{"--"}, c.names) // a topic may be called --yes
	}
	var line strings.Builder
	line.WriteString(c.head)
	for _, w := range words {
		line.WriteString(" " + Word(w))
	}
	return line.String()
}

// CanPass reports whether a program can be given the text as an argument. An argument ends at the
// first NUL, so that "*\x00" would arrive as the wildcard.
func CanPass(text string) bool { return !strings.Contains(text, "\x00") }

// Word is a text as one argument, and NAME for one that cannot be passed.
func Word(text string) string {
	switch {
	case !CanPass(text):
		return "NAME"
	case isPlain(text):
		return text
	case isVisible(text):
		return inQuotes(text)
	}
	return withEscapes(text)
}

func isPlain(text string) bool {
	special := func(r rune) bool {
		return (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && !strings.ContainsRune("/._-+@%:,=", r)
	}
	// To zsh, =ls is the path of ls.
	return text != "" && text[0] != '=' && !strings.ContainsFunc(text, special)
}

// inQuotes leaves the quotes for a quote, and for a backslash that fish would read as an escape.
func inQuotes(text string) string {
	var word strings.Builder
	word.WriteByte('\'')
	for i := range len(text) {
		c := text[i]
		escapes := c == '\\' && (i+1 == len(text) || text[i+1] == '\\' || text[i+1] == '\'')
		if c == '\'' || escapes {
			word.WriteString(`'\` + string(c) + `'`)
			continue
		}
		word.WriteByte(c)
	}
	return word.String() + "'"
}

// withEscapes writes $'...'. Quotes and backslashes become numbers, too: a shell that does not know
// this form reads another name then, but finds the same end of the word.
func withEscapes(text string) string {
	var word strings.Builder
	word.WriteString("$'")
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		switch {
		case r == '\n':
			word.WriteString(`\n`)
		case r == '\t':
			word.WriteString(`\t`)
		case r != '\'' && r != '\\' && isVisible(text[:size]):
			word.WriteString(text[:size])
		default:
			for _, b := range []byte(text[:size]) {
				fmt.Fprintf(&word, `\%03o`, b)
			}
		}
		text = text[size:]
	}
	return word.String() + "'"
}
