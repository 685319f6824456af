package suggested

import (
	"slices"
	"strings"
)

// AddFlags adds `flags` to the commands that `text` suggests, if `wants` accepts the command's words after the program's
// name. The words keep their shell quotes. A suggested command begins with one of `programs`. It stands in backquotes, or it
// fills the rest of a line after indentation, a colon or a pipe.
func AddFlags(text string, programs []string, flags string, wants func(words []string) bool) string {
	var out strings.Builder
	copied := 0
	for i := 0; i < len(text); i++ {
		program := slices.IndexFunc(programs, func(name string) bool { return strings.HasPrefix(text[i:], name+" ") })
		if program < 0 || !mayBeginCommand(text[:i]) {
			continue
		}
		c, ok := scanCommand(text, i+len(programs[program]))
		if ok && wants(c.words) {
			out.WriteString(text[copied:c.flagsAt] + " " + flags)
			copied = c.flagsAt
		}
		i = c.end - 1 // Skip the arguments, because a quoted name may look like a command.
	}
	return out.String() + text[copied:]
}

func mayBeginCommand(before string) bool {
	trimmed := strings.TrimRight(before, " ")
	if trimmed == "" {
		return true
	}
	last := trimmed[len(trimmed)-1]
	if trimmed == before {
		return last == '`' || last == '\n'
	}
	return last == '\n' || last == ':' || last == '|'
}

// suggestion is a command in a text.
type suggestion struct {
	words   []string // words are the arguments before "--".
	flagsAt int      // flagsAt is the position after the last of these words.
	end     int      // end is the position after the last argument.
}

// scanCommand reads a command's arguments, which begin with the space at text[at]. They end at a backquote, a shell
// operator, a comment, a gap between columns, or the end of the line. It reports false if a quote is not closed.
func scanCommand(text string, at int) (c suggestion, ok bool) {
	c.flagsAt, c.end = at, at
	onlyNames := false
	for c.end+1 < len(text) && text[c.end] == ' ' && !strings.ContainsRune(" \n`|&<>#(", rune(text[c.end+1])) {
		start := c.end + 1
		c.end, ok = wordEnd(text, start)
		if !ok {
			return c, false
		}
		onlyNames = onlyNames || text[start:c.end] == "--"
		if !onlyNames {
			c.words, c.flagsAt = append(c.words, text[start:c.end]), c.end
		}
	}
	return c, true
}

// wordEnd returns the position after the shell word that begins at text[at]. It reports false if the line ends in a quote.
func wordEnd(text string, at int) (end int, ok bool) {
	var quote byte
	for end = at; end < len(text) && text[end] != '\n'; end++ {
		switch c := text[end]; {
		case c == '\\' && quote != '\'' && end+1 < len(text) && text[end+1] != '\n':
			end++
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '\'' || c == '"':
			quote = c
		case c == ' ' || c == '`':
			return end, true
		}
	}
	return end, quote == 0
}
