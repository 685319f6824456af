package command

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

// WriteJSON writes a value as JSON, followed by a line break. In addition to the escapes that JSON requires, it
// escapes every non-printable character.
func WriteJSON(out io.Writer, value any, indent string) error {
	to := &textBuffer{to: out}
	enc := json.NewEncoder(visibleJSON{to})
	enc.SetEscapeHTML(false)
	list, isList := listOf(value)
	if !isList {
		enc.SetIndent("", indent)
		if err := enc.Encode(value); err != nil {
			return err
		}
		to.add("\n")
		return to.flush()
	}
	enc.SetIndent(indent, indent)
	newLine := ""
	if indent != "" {
		newLine = "\n"
	}
	before := "["
	for _, item := range list.Seq2() {
		to.add(before, newLine, indent)
		if err := enc.Encode(item.Addr().Interface()); err != nil {
			return err
		}
		before = ","
	}
	to.add(newLine, "]\n")
	return to.flush()
}

// listOf reports whether the value is encoded as a non-empty JSON array, whose items can then be encoded one at a
// time.
func listOf(value any) (reflect.Value, bool) {
	v := reflect.ValueOf(value)
	switch value.(type) {
	case json.Marshaler, interface{ MarshalText() ([]byte, error) }:
		return v, false
	}
	return v, v.Kind() == reflect.Slice && v.Len() > 0 && v.Type().Elem().Kind() != reflect.Uint8
}

// visibleJSON is a writer that escapes non-printable characters in JSON. Each Write must be one whole encoded
// value, whose trailing line break is dropped.
type visibleJSON struct{ to *textBuffer }

func (v visibleJSON) Write(value []byte) (int, error) {
	isHidden := func(r rune) bool { return r != '\n' && !strconv.IsGraphic(r) }
	for line := range bytes.Lines(bytes.TrimSuffix(value, []byte("\n"))) {
		for at := bytes.IndexFunc(line, isHidden); at >= 0; at = bytes.IndexFunc(line, isHidden) {
			r, size := utf8.DecodeRune(line[at:])
			v.to.add(string(line[:at]))
			for _, unit := range utf16.Encode([]rune{r}) {
				v.to.add(fmt.Sprintf(`\u%04x`, unit))
			}
			line = line[at+size:]
		}
		v.to.add(string(line))
	}
	return len(value), v.to.err
}

// textBuffer collects small strings into larger writes. Unlike bufio.Writer it never splits a UTF-8 character,
// whose halves the Visibly writer would escape. After an error it writes nothing more.
type textBuffer struct {
	to   io.Writer
	held []byte
	err  error
}

const textBufferBytes = 32 << 10

func (p *textBuffer) add(texts ...string) {
	for _, text := range texts {
		p.held = append(p.held, text...)
	}
	if len(p.held) >= textBufferBytes {
		p.err = p.flush()
	}
}

func (p *textBuffer) flush() error {
	if p.err == nil && len(p.held) > 0 {
		_, p.err = p.to.Write(p.held)
	}
	p.held = p.held[:0]
	return p.err
}
