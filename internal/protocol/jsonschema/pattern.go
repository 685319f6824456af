package jsonschema

import (
	"regexp"
	resyntax "regexp/syntax"
	"slices"
	"strings"
	"unicode"
)

const patternBytesMax = 500 // A pattern longer than patternBytesMax is not compiled, and is only compared as text.

type matchResult int

const (
	unknown matchResult = iota
	no
	yes
)

// checkPattern rejects a regular expression only if it is invalid in every dialect. Clients use the ECMAScript,
// Java and Python dialects.
func (b *builder) checkPattern(at *value, pattern string, s *scope) {
	groups, isInClass, isEscaped := 0, false, false
	for i := 0; i < len(pattern) && groups >= 0; i++ {
		switch c := pattern[i]; {
		case isEscaped || c == '\\':
			isEscaped = !isEscaped
		case isInClass || c == '[':
			isInClass = c != ']'
		case c == '(':
			groups++
		case c == ')':
			groups--
		}
	}
	if !s.isLax && (groups != 0 || isInClass || isEscaped) && !dependsOnDialect(pattern) {
		b.fail(at, "the pattern %s has a bracket without its partner, or ends in a backslash", quote(pattern))
	}
}

// dependsOnDialect reports whether the pattern uses syntax that Go compiles, but that a client's regular expression
// engine may interpret differently.
func dependsOnDialect(pattern string) bool {
	return slices.ContainsFunc([]string{"[]", "[^]", "[:", "&&", "{,", `\A`, `\a`, `\z`, `\Q`, `\p`, `\P`, `\x{`},
		func(s string) bool { return strings.Contains(pattern, s) })
}

type matcher struct {
	regexp *regexp.Regexp // regexp is nil if Go cannot match the pattern reliably.
	size   int
}

func compilePattern(pattern string) matcher {
	// Patterns with flags are not compiled, because case folding of a wide character class is slow.
	hasFlags := strings.Count(pattern, "(?") != strings.Count(pattern, "(?:")
	if len(pattern) > patternBytesMax || hasFlags || dependsOnDialect(pattern) {
		return matcher{}
	}
	tree, err := resyntax.Parse(pattern, resyntax.Perl)
	if err != nil {
		return matcher{}
	}
	compiled, err := regexp.Compile(pattern)
	if err != nil {
		return matcher{}
	}
	return matcher{compiled, sizeOf(tree)}
}

func sizeOf(tree *resyntax.Regexp) int {
	size := 1 + len(tree.Rune)
	for _, sub := range tree.Sub {
		size += sizeOf(sub)
	}
	return size * max(1, tree.Min, tree.Max)
}

func (c *checker) matches(pattern, text string) matchResult {
	if !c.spend(1 + (len(pattern)+len(text))/32) {
		return unknown
	}
	m, ok := c.matchers[pattern]
	if !ok {
		m = compilePattern(pattern)
		c.matchers[pattern] = m
		c.spend(100 + 4*m.size)
	}
	// Regular expression dialects differ on line endings, unusual spaces and characters beyond 16 bits, so the
	// result for such text is unknown.
	isUnusual := func(r rune) bool { return !unicode.IsPrint(r) || r >= unicode.ReplacementChar }
	switch {
	case m.regexp == nil || strings.ContainsFunc(text, isUnusual) || !c.spend(m.size*(1+len(text))/64):
		return unknown
	case m.regexp.MatchString(text):
		return yes
	}
	return no
}
