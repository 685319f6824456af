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

// Holdfast returns a holdfast command line. `words` is the subcommand, such as "topic recover", and must be trusted
// because it is not quoted. `names` are positional arguments, which are quoted and may be untrusted.
func Holdfast(words string, names ...string) Command { return Program("holdfast", words, names...) }

// Program is like Holdfast, but begins the command line with the given program name.
func Program(program, words string, names ...string) Command {
	return Command{head: strings.TrimSpace(Word(program) + " " + words), names: names}
}

// With returns a copy of the command with the given flags and flag values appended.
func (c Command) With(words ...any) Command {
	c.flags = slices.Clip(c.flags)
	for _, w := range words {
		c.flags = append(c.flags, fmt.Sprint(w))
	}
	return c
}

// String returns the command line with all arguments quoted for a shell.
func (c Command) String() string {
	words := slices.Concat(c.names, c.flags)
	if slices.ContainsFunc(c.names, func(name string) bool { return strings.HasPrefix(name, "-") }) {
		// Put the names after "--", because a topic may be called "--yes".
		words = slices.Concat(c.flags, []string{"--"}, c.names)
	}
	var line strings.Builder
	line.WriteString(c.head)
	for _, w := range words {
		line.WriteString(" " + Word(w))
	}
	return line.String()
}

// CanPass reports whether the text can be passed to a program as an argument. An argument ends at the first NUL
// byte, so "*\x00" would arrive as the wildcard "*".
func CanPass(text string) bool { return !strings.Contains(text, "\x00") }

// Word quotes the text as a single shell argument. It returns the placeholder NAME if the text contains a NUL byte
// and cannot be passed.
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
	// A leading "=" needs quoting, because zsh expands =ls to the path of ls.
	return text != "" && text[0] != '=' && !strings.ContainsFunc(text, special)
}

// inQuotes wraps the text in single quotes. A single quote, or a backslash that the fish shell would read as an
// escape, is written escaped outside the quotes.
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

// withEscapes quotes the text in the form $'...'. Quotes and backslashes are also written as octal escapes, so a
// shell that lacks this form reads a different name but still finds the correct end of the argument.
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
