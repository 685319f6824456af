package clientregex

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
	// maxInstructions limits the size of a compiled pattern. Matching a name takes up to one step per instruction
	// and character, and a{1000} alone has 1,000 instructions.
	maxInstructions = 5000
	// maxUnicodeClasses limits the number of classes such as \pL in a pattern. For each class, the parser copies
	// and sorts a table of up to 700 ranges.
	maxUnicodeClasses = 64
	// maxFolded limits the total size of the character ranges in a case-insensitive pattern. The parser visits
	// every character of such a range: 125,000 characters for [B-\x{1e942}].
	maxFolded = 1 << 17
)

// Compile compiles a client's pattern into a regular expression that matches whole names only. It rejects patterns
// that are malformed or too expensive. The error text is meant for the client.
func Compile(text string) (*regexp.Regexp, error) {
	switch {
	case len(text) > maxBytes:
		return nil, fmt.Errorf("the pattern has %d bytes, and may have %d: shorten it", len(text), maxBytes)
	case strings.Count(text, `\p`)+strings.Count(text, `\P`) > maxUnicodeClasses:
		return nil, fmt.Errorf(`the pattern is too complex, with over %d classes such as \pL: use fewer`, maxUnicodeClasses)
	case ignoresCase.MatchString(text) && folded(text) > maxFolded:
		return nil, errors.New("the pattern is too complex, because it ignores case in wide ranges: narrow them, or leave out (?i)")
	}
	// Parse the pattern by itself first, because a malformed pattern such as "a)|(b" becomes valid once it is
	// wrapped in parentheses.
	parsed, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return nil, malformed(err)
	}
	if instructions(parsed) > maxInstructions {
		return nil, fmt.Errorf("the pattern is too complex, with over %d steps: use fewer repeats such as {100}", maxInstructions)
	}
	whole, err := regexp.Compile(`^(?:` + text + `)$`)
	if err != nil && strings.Contains(text, `\Q`) { // an unterminated \Q has quoted the closing parenthesis, so add \E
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

// ignoresCase matches every flag group that sets the case-insensitive flag i. It also matches some text that only
// looks like such a group.
var ignoresCase = regexp.MustCompile(`\(\?[msU]*i`)

// folded returns an upper bound on the number of characters in the character ranges of the pattern `text`, without
// parsing the pattern. Every hyphen counts as a range from 0 to the following character. Ranges that end in ASCII
// or in a short escape such as \777 are cheap and are not counted.
func folded(text string) int {
	n := 0
	for _, after := range strings.Split(text, "-")[1:] {
		last, _ := utf8.DecodeRuneInString(after)
		if escape, is := strings.CutPrefix(after, `\x{`); is {
			digits, _, _ := strings.Cut(escape, "}")
			value, _ := strconv.ParseUint(digits, 16, 32) // the regexp parser later rejects an invalid number
			last = rune(min(value, unicode.MaxRune))
		}
		if after != "" && last >= utf8.RuneSelf {
			n += min(int(last), maxFolded) // no character above maxFolded has a case
		}
	}
	return n
}

// instructions estimates the number of instructions in the compiled form of `re`, without compiling it. The result
// is capped at maxInstructions+1.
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
