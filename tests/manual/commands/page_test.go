package commands

import (
	"regexp"
	"strings"
)

// snippet is a line of a code block, or inline code in a sentence.
type snippet struct {
	line     int
	text     string
	isInline bool
}

var (
	inlineCode = regexp.MustCompile("`([^`]+)`")
	// program matches "holdfast" where it is invoked as a command, and not where it is a user name, a directory or
	// a word in a sentence.
	program = regexp.MustCompile(`(?:^|[$|;&:] +|\(|bin/|\./|\b(?:sudo|do|if|until|while|then|time) |-- |` +
		`exec (?:-\S+ )*\S+ |sudo -u \S+ |\b[A-Z_]+=\S+ )holdfast `)
	// word matches a shell word. It also matches two spaces, which separate an example from its explanation.
	word = regexp.MustCompile(`(?:'[^']*'|"[^"]*"|\$\([^)]*\)|<[\w-]+>|[^\s;)])+|[;)]|  `)
	end  = regexp.MustCompile(`^(?:[;)(|&#]|\\\||\d?>|<$|<<|  )`)
)

func snippetsOf(page string) (all []snippet) {
	lines, isFenced := strings.Split(page, "\n"), false
	for i := 0; i < len(lines); i++ {
		text, number := strings.TrimSpace(lines[i]), i+1
		switch {
		case strings.HasPrefix(text, "```"):
			isFenced = !isFenced
			continue
		case isFenced || strings.HasPrefix(lines[i], "    "):
			for strings.HasSuffix(text, `\`) && i+1 < len(lines) {
				i++
				text = strings.TrimRight(text, `\ `) + " " + strings.TrimSpace(lines[i])
			}
			all = append(all, snippet{line: number, text: inlineCode.ReplaceAllString(text, "CODE")})
		}
		for _, code := range inlineCode.FindAllStringSubmatch(text, -1) {
			all = append(all, snippet{line: number, text: code[1], isInline: true})
		}
	}
	return all
}

// calls returns the arguments of each holdfast invocation in the snippet.
func (s snippet) calls() (all [][]string) {
	for _, at := range program.FindAllStringIndex(s.text, -1) {
		all = append(all, wordsOf(s.text[at[1]:]))
	}
	return all
}

// wordsOf splits text into words up to the end of the first command, and strips quotes and the brackets around
// optional parts. "--a|--b" counts as two flags.
func wordsOf(text string) (words []string) {
	for _, w := range word.FindAllString(strings.ReplaceAll(text, "|--", " --"), -1) {
		if end.MatchString(w) {
			break
		}
		words = append(words, strings.Trim(w, `'"[]`))
	}
	return words
}
