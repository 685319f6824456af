package commands

import (
	"regexp"
	"strings"
)

// snippet is a line of a code block, or code within a sentence.
type snippet struct {
	line     int
	text     string
	isInline bool
}

var (
	inlineCode = regexp.MustCompile("`([^`]+)`")
	// program finds holdfast where it is called, and not where it is a user, a directory or a word in a sentence.
	program = regexp.MustCompile(`(?:^|[$|;&:] +|\(|bin/|\./|\b(?:sudo|do|if|until|while|then|time) |-- |` +
		`exec (?:-\S+ )*\S+ |sudo -u \S+ |\b[A-Z_]+=\S+ )holdfast `)
	// word also matches two spaces, which set an explanation apart from an example.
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

// calls are the arguments of each call of the program.
func (s snippet) calls() (all [][]string) {
	for _, at := range program.FindAllStringIndex(s.text, -1) {
		all = append(all, wordsOf(s.text[at[1]:]))
	}
	return all
}

// wordsOf reads to the end of one command, and drops quotes and the brackets of what is optional. --a|--b is two flags.
func wordsOf(text string) (words []string) {
	for _, w := range word.FindAllString(strings.ReplaceAll(text, "|--", " --"), -1) {
		if end.MatchString(w) {
			break
		}
		words = append(words, strings.Trim(w, `'"[]`))
	}
	return words
}
