package avsc

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"holdfast/internal/protocol/jsonsyntax"
	"holdfast/internal/protocol/schema"
)

// jsonDepthMax limits the nesting of a schema's JSON. Each nested record needs three JSON levels, and the remainder
// is room for defaults and properties.
const jsonDepthMax = 4 * schema.DepthMax

var errTooDeep = fmt.Errorf("the schema is nested more than %d levels deep: make it flatter", schema.DepthMax)

// object is a JSON object that preserves the order of its keys. Other JSON values are represented as nil, bool,
// string, json.Number and []any.
type object []member

type member struct {
	key   string
	value any
}

func (o object) find(key string) (any, bool) {
	for _, m := range o {
		if m.key == key {
			return m.value, true
		}
	}
	return nil, false
}

func (o object) get(key string) any {
	value, _ := o.find(key)
	return value
}

// getString returns the value of the key if that value is a string, and nil otherwise. Apache Avro also ignores a
// doc or a namespace that is not a string.
func (o object) getString(key string) *string {
	if s, ok := o.get(key).(string); ok {
		return &s
	}
	return nil
}

func (o object) without(keys ...string) (rest object) {
	for _, m := range o {
		if !slices.Contains(keys, m.key) {
			rest = append(rest, m)
		}
	}
	return rest
}

type jsonReader struct {
	*json.Decoder
	text  []byte
	isLax bool
}

func readJSON(text string, isLax bool) (any, error) {
	if !isLax && !utf8.ValidString(text) {
		return nil, errors.New("the schema is not UTF-8")
	}
	blanked := blankComments(text)
	r := jsonReader{json.NewDecoder(bytes.NewReader(blanked)), blanked, isLax}
	r.UseNumber()
	value, err := r.value(0)
	if err != nil {
		return nil, err
	}
	end := r.InputOffset()
	if _, err := r.Token(); !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("the schema ends at %s, and more text follows", jsonsyntax.Position(r.text, end-1))
	}
	return value, nil
}

func blankComments(text string) []byte {
	out := []byte(text)
	isQuoted := false
	for i := 0; i < len(out); i++ {
		length := 0
		switch {
		case out[i] == '"':
			isQuoted = !isQuoted
		case isQuoted && out[i] == '\\':
			i++
		case isQuoted || out[i] != '/':
		case strings.HasPrefix(text[i:], "//"):
			line, _, _ := strings.Cut(text[i:], "\n")
			length = len(line)
		case strings.HasPrefix(text[i:], "/*"):
			comment, _, isClosed := strings.Cut(text[i+2:], "*/")
			if !isClosed {
				return out
			}
			length = len(comment) + len("/**/")
		}
		for j := range length {
			if out[i+j] != '\n' { // Errors name the line.
				out[i+j] = ' '
			}
		}
	}
	return out
}

func (r jsonReader) next() (json.Token, error) {
	token, err := r.Token()
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return nil, fmt.Errorf("the schema is not JSON: %w", jsonsyntax.Locate(r.text, err))
	}
	return token, nil
}

func (r jsonReader) value(depth int) (any, error) {
	if depth > jsonDepthMax {
		return nil, errTooDeep
	}
	token, err := r.next()
	switch token {
	case json.Delim('['):
		return r.list(depth)
	case json.Delim('{'):
		return r.object(depth)
	}
	return token, err
}

func (r jsonReader) list(depth int) (list []any, err error) {
	for r.More() {
		item, err := r.value(depth + 1)
		if err != nil {
			return nil, err
		}
		list = append(list, item)
	}
	_, err = r.next()
	return list, err
}

func (r jsonReader) object(depth int) (o object, err error) {
	positions := map[string]int{}
	for r.More() {
		token, err := r.next()
		if err != nil {
			return nil, err
		}
		key, _ := token.(string) // The JSON decoder only returns strings as object keys.
		at, isRepeated := positions[key]
		if isRepeated && !r.isLax {
			return nil, fmt.Errorf("an object has the key %.80q twice, at %s: remove one",
				key, jsonsyntax.Position(r.text, r.InputOffset()-1))
		}
		if !isRepeated {
			at, positions[key] = len(o), len(o)
			o = append(o, member{key: key})
		}
		if o[at].value, err = r.value(depth + 1); err != nil {
			return nil, err
		}
	}
	_, err = r.next()
	return o, err
}
