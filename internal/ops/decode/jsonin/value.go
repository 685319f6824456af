package jsonin

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"unicode/utf8"

	"holdfast/internal/ops/decode/jsonout"
)

// Kind is the JSON type of a value.
type Kind uint8

// The JSON types.
const (
	Null Kind = iota
	Bool
	Number
	String
	Array
	Object
)

// Value is one value of a JSON document.
type Value struct {
	Kind    Kind
	Text    string   // Text is the content of a string, or any other scalar as it was written.
	Name    string   // Name is the value's key in its object, or its index in its array.
	Members []*Value // Members are the values of an array or object, in the document's order. A key may repeat.
	JSON    []byte   // JSON is the value as it was written.

	parent *Value
	line   int
}

// Error says where and why a document was refused.
type Error struct {
	Line  int    // Line counts from 1 within the document.
	Field string // Field is a path such as items[2].price. It is empty for the document as a whole.
	Text  string
}

func (e *Error) Error() string {
	if e.Field == "" {
		return e.Text
	}
	return fmt.Sprintf("field %s: %s", e.Field, e.Text)
}

// Errorf returns an *Error that points to the value.
func (v *Value) Errorf(format string, args ...any) error {
	return &Error{Line: v.line, Field: v.path(), Text: fmt.Sprintf(format, args...)}
}

// Expected returns an *Error that says what should stand in place of the value.
func (v *Value) Expected(what string) error { return v.Errorf("expected %s, but found %s", what, v) }

// Missing returns an *Error for a field that the object lacks.
func (v *Value) Missing(name, why string) error {
	return (&Value{Name: name, parent: v, line: v.line}).Errorf("it is missing, and %s", why)
}

// String describes the value for an error message.
func (v *Value) String() string {
	switch v.Kind {
	case Object:
		return "an object"
	case Array:
		return "an array"
	case String:
		return fmt.Sprintf("the string %.60q", v.Text)
	}
	return fmt.Sprintf("%.60s", v.Text)
}

func (v *Value) path() string {
	switch {
	case v.parent == nil:
		return ""
	case v.parent.Kind == Array:
		return v.parent.path() + "[" + v.Name + "]"
	}
	name := fmt.Sprintf("%.60q", v.Name)
	if name == `"`+v.Name+`"` && v.Name != "" {
		name = v.Name
	}
	if v.parent.parent == nil {
		return name
	}
	return v.parent.path() + "." + name
}

// Get returns the first member with this key or index, or nil.
func (v *Value) Get(name string) *Value {
	if at := slices.IndexFunc(v.Members, func(m *Value) bool { return m.Name == name }); at >= 0 {
		return v.Members[at]
	}
	return nil
}

// Parse reads a document that consists of one JSON value. Any error is an *Error.
func Parse(document []byte) (*Value, error) {
	if len(document) > jsonout.Highest.Bytes {
		return nil, &Error{Line: 1, Text: fmt.Sprintf("it has more than %d bytes", jsonout.Highest.Bytes)}
	}
	if !utf8.Valid(document) {
		return nil, &Error{Line: 1, Text: "it is not UTF-8"}
	}
	if !json.Valid(document) {
		err, line := json.Unmarshal(document, new(json.RawMessage)), 1
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
			line += bytes.Count(document[:max(syntax.Offset-1, 0)], []byte("\n"))
		}
		return nil, &Error{Line: line, Text: fmt.Sprintf("it is not JSON: %v", err)}
	}
	p := parser{text: document, line: 1}
	root := &Value{}
	if err := p.read(root, 0); err != nil {
		return nil, err
	}
	return root, nil
}

// parser builds the values of a document whose syntax encoding/json has checked.
type parser struct {
	text            []byte
	at, line, items int
}

// next skips white space and separators, and returns the first byte of the next token.
func (p *parser) next() byte {
	for ; p.text[p.at] <= ' ' || p.text[p.at] == ',' || p.text[p.at] == ':'; p.at++ {
		if p.text[p.at] == '\n' {
			p.line++
		}
	}
	return p.text[p.at]
}

func (p *parser) read(v *Value, depth int) (err error) {
	first := p.next()
	start := p.at
	v.line = p.line
	if p.items++; p.items > jsonout.Highest.Items || depth > jsonout.Highest.Depth {
		return &Error{Line: p.line, Text: fmt.Sprintf("it has more than %d values or %d levels of nesting",
			jsonout.Highest.Items, jsonout.Highest.Depth)}
	}
	switch first {
	case '{':
		v.Kind = Object
		err = p.readMembers(v, '}', depth)
	case '[':
		v.Kind = Array
		err = p.readMembers(v, ']', depth)
	case '"':
		v.Kind, v.Text = String, p.readString()
	case 'n':
		v.Kind, v.Text = Null, p.readWord()
	case 't', 'f':
		v.Kind, v.Text = Bool, p.readWord()
	default:
		v.Kind, v.Text = Number, p.readWord()
	}
	v.JSON = p.text[start:p.at]
	return err
}

func (p *parser) readMembers(v *Value, closing byte, depth int) error {
	for p.at++; p.next() != closing; {
		m := &Value{parent: v, Name: strconv.Itoa(len(v.Members))}
		if v.Kind == Object {
			m.Name = p.readString()
		}
		if err := p.read(m, depth+1); err != nil {
			return err
		}
		v.Members = append(v.Members, m)
	}
	p.at++
	return nil
}

func (p *parser) readWord() string {
	rest := p.text[p.at:]
	if end := bytes.IndexAny(rest, ",]} \t\r\n"); end >= 0 {
		rest = rest[:end]
	}
	p.at += len(rest)
	return string(rest)
}

func (p *parser) readString() string {
	start, hasEscape := p.at, false
	for p.at++; p.text[p.at] != '"'; p.at++ {
		if p.text[p.at] == '\\' {
			p.at, hasEscape = p.at+1, true
		}
	}
	p.at++
	if !hasEscape {
		return string(p.text[start+1 : p.at-1])
	}
	var text string
	_ = json.Unmarshal(p.text[start:p.at], &text) // This cannot fail, because the syntax was checked.
	return text
}
