package scan

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
	"unicode/utf8"
)

// fieldWalk reads a valid JSON document once, without building its tree, and applies a filter to the values at its path.
// It splits the document into tokens itself, because json.Decoder takes several times as long as reading the record.
type fieldWalk struct {
	filter            *FieldFilter
	in                []byte // in is the part of the document that has not been read.
	exists, satisfied bool
}

// value reads the value that begins with `token`. `rest` is the part of the path that remains, and is empty at the field itself.
func (w *fieldWalk) value(token []byte, rest string) {
	w.exists = w.exists || rest == ""
	if !opens(token) {
		w.satisfied = w.satisfied || rest == "" && w.filter.takes(scalarOf(token))
		return
	}
	first, _, _ := strings.Cut(rest, ".")
	isIndex := first != "" && strings.Trim(first, "0123456789") == ""
	for i, next := 0, w.token(); !closes(next); i, next = i+1, w.token() {
		switch {
		case token[0] == '{':
			w.member(unquoted(next), w.token(), rest)
		case isIndex:
			w.member([]byte(strconv.Itoa(i)), next, rest)
		default:
			w.value(next, rest)
		}
	}
}

// member reads the value that has the given name or index, and begins with `token`. A name may itself contain dots.
func (w *fieldWalk) member(name, token []byte, rest string) {
	after, isOnPath := strings.CutPrefix(rest, string(name))
	if isOnPath && rest != "" && (after == "" || after[0] == '.') {
		w.value(token, strings.TrimPrefix(after, "."))
		return
	}
	for depth := 0; ; token = w.token() {
		if opens(token) {
			depth++
		} else if closes(token) {
			depth--
		}
		if depth == 0 {
			return
		}
	}
}

// token returns the next bracket, string, number or literal. It skips commas and colons.
func (w *fieldWalk) token() []byte {
	in, end := w.in, 1
	for in[0] <= ' ' || in[0] == ',' || in[0] == ':' {
		in = in[1:]
	}
	switch {
	case in[0] == '"':
		for ; in[end] != '"'; end++ {
			if in[end] == '\\' {
				end++
			}
		}
		end++
	case !opens(in) && !closes(in):
		for end < len(in) && in[end] > ' ' && in[end] != ',' && !closes(in[end:]) {
			end++
		}
	}
	w.in = in[end:]
	return in[:end]
}

func opens(token []byte) bool  { return token[0] == '{' || token[0] == '[' }
func closes(token []byte) bool { return token[0] == '}' || token[0] == ']' }

func scalarOf(token []byte) json.Token {
	switch token[0] {
	case '"':
		return string(unquoted(token))
	case 'n':
		return nil
	case 't', 'f':
		return token[0] == 't'
	}
	return json.Number(token)
}

func unquoted(token []byte) []byte {
	if bytes.IndexByte(token, '\\') < 0 && utf8.Valid(token) {
		return token[1 : len(token)-1]
	}
	var text string
	_ = json.Unmarshal(token, &text) // The token is a valid string.
	return []byte(text)
}
