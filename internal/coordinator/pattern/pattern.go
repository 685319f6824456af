package pattern

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	maxBytes = 4096
	// Matching a name takes up to one step for each instruction and character, and a{1000} alone has 1,000 instructions.
	maxInstructions = 5000
	// The parser copies and sorts a table of up to 700 ranges for each class such as \pL.
	maxUnicodeClasses = 64
	// To ignore case, the parser visits every character of a range: 125,000 for [B-\x{1e942}].
	maxFolded = 1 << 17
)

// Compile returns an expression that matches whole names. The error is meant for the client.
func Compile(text string) (*regexp.Regexp, error) {
	switch {
	case len(text) > maxBytes:
		return nil, fmt.Errorf("the pattern has %d bytes, and may have %d: shorten it", len(text), maxBytes)
	case strings.Count(text, `\p`)+strings.Count(text, `\P`) > maxUnicodeClasses:
		return nil, fmt.Errorf(`the pattern is too complex, with over %d classes such as \pL: use fewer`, maxUnicodeClasses)
	case ignoresCase.MatchString(text) && folded(text) > maxFolded:
		return nil, errors.New("the pattern is too complex, because it ignores case in wide ranges: narrow them, or leave out (?i)")
	}
	parsed, err := syntax.Parse(text, syntax.Perl) // on its own: "a)|(b" is well-formed between parentheses
	if err != nil {
		return nil, malformed(err)
	}
	if instructions(parsed) > maxInstructions {
		return nil, fmt.Errorf("the pattern is too complex, with over %d steps: use fewer repeats such as {100}", maxInstructions)
	}
	whole, err := regexp.Compile(`^(?:` + text + `)$`)
	if err != nil && strings.Contains(text, `\Q`) { // a quotation without an end has taken in the parenthesis
		whole, err = regexp.Compile(`^(?:` + text + `\E)$`)
	}
	if err != nil {
		return nil, malformed(err)
	}
	return whole, nil
}

func malformed(err error) error {
	return fmt.Errorf("the pattern is not a regular expression in RE2 syntax: %w", err)
}

// ignoresCase finds every flag group that sets i, and some text that only looks like one.
var ignoresCase = regexp.MustCompile(`\(\?[msU]*i`)

// folded is at least the number of characters in the ranges of text, without parsing it: any hyphen counts as a range from 0 to
// what follows it. Ranges that end in ASCII or in a short escape such as \777 cost next to nothing, and are left out.
func folded(text string) int {
	n := 0
	for _, after := range strings.Split(text, "-")[1:] {
		last, _ := utf8.DecodeRuneInString(after)
		if escape, is := strings.CutPrefix(after, `\x{`); is {
			digits, _, _ := strings.Cut(escape, "}")
			value, _ := strconv.ParseUint(digits, 16, 32) // what is not a number, the parser refuses
			last = rune(min(value, unicode.MaxRune))
		}
		if after != "" && last >= utf8.RuneSelf {
			n += min(int(last), maxFolded) // no character above that has a case
		}
	}
	return n
}

// instructions is about the size of the compiled expression, without compiling it.
func instructions(re *syntax.Regexp) int {
	n := 1
	if re.Op == syntax.OpLiteral {
		n = len(re.Rune)
	}
	for _, sub := range re.Sub {
		n += instructions(sub)
	}
	if re.Op == syntax.OpRepeat {
		n *= max(re.Min, re.Max, 1)
	}
	return min(n, maxInstructions+1)
}
