package config

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// loginModule is one entry of a JAAS (Java login) configuration:
//
//	CLASS required NAME="VALUE" NAME="VALUE";
type loginModule struct {
	class   string
	options map[string]string
}

// ParseJAAS parses a sasl.jaas.config value and returns the class and the options of its login module.
func ParseJAAS(text string) (class string, options map[string]string, err error) {
	m, err := parseJAAS(text)
	return m.class, m.options, err
}

// parseJAAS parses a sasl.jaas.config value with exactly one login module. Errors never quote the text, because the
// text contains passwords.
func parseJAAS(text string) (m loginModule, err error) {
	p := jaasReader{rest: text, text: text}
	if m, err = p.module(); err != nil {
		return m, err
	}
	if p.skipSpace(); p.rest != "" {
		return m, errors.New("there is more than one login module; only one is allowed")
	}
	return m, nil
}

// parseJAASFile parses a JAAS file and returns the login modules by section name. A section has the form `NAME {
// MODULE... };`.
func parseJAASFile(text string) (map[string][]loginModule, error) {
	p := jaasReader{rest: strings.TrimPrefix(text, "\ufeff"), text: text, file: true}
	sections := map[string][]loginModule{}
	for p.skipSpace(); p.rest != ""; p.skipSpace() {
		name, err := p.word("the name of a section")
		if err != nil {
			return nil, err
		}
		if _, twice := sections[name]; twice {
			return nil, p.fail("each section only once")
		}
		if !p.take('{') {
			return nil, p.fail("an opening brace")
		}
		for sections[name] = nil; !p.take('}'); {
			m, err := p.module()
			if err != nil {
				return nil, err
			}
			sections[name] = append(sections[name], m)
		}
		p.take(';')
	}
	return sections, nil
}

var jaasEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`)

// line formats the module as a sasl.jaas.config value that parseJAAS can read.
func (m loginModule) line() string {
	words := []string{m.class, "required"}
	for _, name := range slices.Sorted(maps.Keys(m.options)) {
		words = append(words, `"`+jaasEscaper.Replace(name)+`"="`+jaasEscaper.Replace(m.options[name])+`"`)
	}
	return strings.Join(words, " ") + ";"
}

// module parses one login module, including the terminating semicolon.
func (p *jaasReader) module() (m loginModule, err error) {
	m.options = map[string]string{}
	if m.class, err = p.word("the class of a login module"); err != nil {
		return m, err
	}
	flag, err := p.word("required")
	if err != nil {
		return m, err
	}
	switch strings.ToLower(flag) {
	case "required", "requisite", "sufficient", "optional":
	default:
		return m, p.fail("the word required")
	}
	for !p.take(';') {
		name, err := p.word("NAME=\"VALUE\" or a semicolon")
		if err != nil {
			return m, err
		}
		if !p.take('=') {
			return m, p.fail("an equals sign")
		}
		if m.options[name], err = p.word("a value in quotes"); err != nil {
			return m, err
		}
	}
	return m, nil
}

type jaasReader struct {
	rest, text string
	file       bool // If file is true, errors give a line number instead of a character position.
}

func (p *jaasReader) fail(want string) error {
	read := p.text[:len(p.text)-len(p.rest)]
	if p.file {
		return fmt.Errorf("expected %s in line %d", want, strings.Count(read, "\n")+1)
	}
	return fmt.Errorf("expected %s at character %d of the login configuration", want, len(read)+1)
}

// filler matches text to skip between JAAS tokens: a comment, or the remains of a line break that was escaped for a
// properties file.
var filler = regexp.MustCompile(`^(//[^\n]*|(?s:/\*.*?\*/)|\\(\s|[nrt]|$))`)

func (p *jaasReader) skipSpace() {
	for {
		p.rest = strings.TrimLeftFunc(p.rest, unicode.IsSpace)
		skipped := filler.FindString(p.rest)
		if skipped == "" {
			return
		}
		p.rest = p.rest[len(skipped):]
	}
}

func (p *jaasReader) take(c byte) bool {
	p.skipSpace()
	if p.rest == "" || p.rest[0] != c {
		return false
	}
	p.rest = p.rest[1:]
	return true
}

// word reads the next bare word or quoted string. `want` describes the expected token for the error message.
func (p *jaasReader) word(want string) (string, error) {
	p.skipSpace()
	if p.rest != "" && (p.rest[0] == '"' || p.rest[0] == '\'') {
		return p.quoted(p.rest[0])
	}
	end := strings.IndexFunc(p.rest, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("_-$.", r)
	})
	if end < 0 {
		end = len(p.rest)
	}
	if end == 0 {
		return "", p.fail(want)
	}
	word := p.rest[:end]
	p.rest = p.rest[end:]
	return word, nil
}

// quoted reads a quoted string and returns its content with backslash escapes resolved.
func (p *jaasReader) quoted(quote byte) (string, error) {
	var out strings.Builder
	for i := 1; i < len(p.rest); i++ {
		c := p.rest[i]
		switch {
		case c == quote:
			p.rest = p.rest[i+1:]
			return out.String(), nil
		case c == '\n' || c == '\r':
			return "", p.fail("a closing quote on the same line")
		case c == '\\' && i+1 < len(p.rest):
			i++
			size := 1
			if escaped, ok := map[byte]byte{'n': '\n', 't': '\t', 'r': '\r', 'b': '\b', 'f': '\f'}[p.rest[i]]; ok {
				out.WriteByte(escaped)
				continue
			}
			_, size = utf8.DecodeRuneInString(p.rest[i:])
			out.WriteString(p.rest[i : i+size])
			i += size - 1
		default:
			out.WriteByte(c)
		}
	}
	return "", p.fail("a closing quote")
}
