package scan

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"holdfast/internal/ops/decode"
)

// Filter chooses records. All of its parts must hold; the zero value chooses every record. Key and Value
// are looked for in the bytes, and in the JSON that these decode to.
type Filter struct {
	Key     Text
	KeyPart bool // the key contains Key; otherwise it is Key
	Value   Text // the value contains it
	// Header is contained in the name or the value of a header. NAME:TEXT is also a header of that name whose value
	// contains the text.
	Header Text
	// Committed leaves out what a reader of committed records does not get.
	Committed bool
}

// Text is the bytes that somebody may mean by what they typed; none: they typed nothing.
type Text [][]byte

// ParseText takes 0x6869 both as these six letters and as the two bytes that they spell, and JSON also without its layout.
func ParseText(typed string) Text {
	if typed == "" {
		return nil
	}
	t := Text{[]byte(typed)}
	if form := compact(typed); !t.is(form) {
		t = append(t, form)
	}
	if digits, ok := strings.CutPrefix(typed, "0x"); ok {
		if b, err := hex.DecodeString(strings.ReplaceAll(digits, " ", "")); err == nil && len(b) > 0 {
			t = append(t, b)
		}
	}
	return t
}

// ParseValue is ParseText for values, which are often JSON. It also takes Müller as M\u00fcller, which Python writes,
// and as M\u00FCller, which .NET writes.
func ParseValue(typed string) Text {
	t := ParseText(typed)
	if t == nil || !utf8.ValidString(typed) {
		return t
	}
	for _, format := range []string{`\u%04x`, `\u%04X`} {
		for _, text := range []string{typed, string(compact(typed))} {
			if form := escaped(text, format); !t.is(form) {
				t = append(t, form)
			}
		}
	}
	return t
}

// compact drops the white space outside the strings of a piece of JSON, such as "name": "Ada" from the page of a record.
// The piece may begin inside a string: the end of a name tells. Text without one stays as it is.
func compact(typed string) (form []byte) {
	before, _, isJSON := strings.Cut(typed, `":`)
	if !isJSON {
		return []byte(typed)
	}
	inString := (strings.Count(before, `"`)-strings.Count(before, `\"`))%2 == 0
	for i := range len(typed) {
		c := typed[i]
		if c == '"' && (i == 0 || typed[i-1] != '\\') {
			inString = !inString
		}
		if inString || strings.IndexByte(" \t\r\n", c) < 0 {
			form = append(form, c)
		}
	}
	return form
}

// escaped leaves ASCII as it is: a quote that was typed is more likely one of the JSON than one within a string.
func escaped(text, format string) (form []byte) {
	for _, unit := range utf16.Encode([]rune(text)) {
		if unit < utf8.RuneSelf {
			form = append(form, byte(unit))
		} else {
			form = fmt.Appendf(form, format, unit)
		}
	}
	return form
}

func (t Text) is(b []byte) bool {
	return slices.ContainsFunc(t, func(meant []byte) bool { return bytes.Equal(b, meant) })
}

func (t Text) isIn(b []byte) bool {
	return slices.ContainsFunc(t, func(meant []byte) bool { return bytes.Contains(b, meant) })
}

func (t Text) isInHeader(name, value []byte) bool {
	if t.isIn(name) || t.isIn(value) {
		return true
	}
	rest, named := bytes.CutPrefix(t[0], name)
	rest, parted := bytes.CutPrefix(rest, []byte(":"))
	return named && parted && bytes.Contains(value, bytes.TrimPrefix(rest, []byte(" ")))
}

// IsSet reports whether it may leave a record out.
func (f *Filter) IsSet() bool {
	return f.Key != nil || f.Value != nil || f.Header != nil || f.Committed
}

func (f *Filter) takesBatch(b *batch) bool {
	return !f.Committed || !b.held && (b.outcome == NoTransaction || b.outcome == Committed)
}

// match is whether a record has what is looked for. Of several parts, the lowest counts.
type match uint8

const (
	no    match = iota
	maybe       // not in its bytes, and these have a schema id and did not decode
	yes
)

// judge decodes only what the bytes leave open.
func (f *Filter) judge(d *spell, s *stored) match {
	if !f.takesHeaders(s) {
		return no
	}
	key, value := yes, yes
	if f.Key != nil && !f.takesKey(s.Key) {
		if key = matchOf(d.key(s.toDecode()), f.takesDecodedKey); key == no {
			return no
		}
	}
	if f.Value != nil && !f.Value.isIn(s.Value) {
		value = matchOf(d.value(s.toDecode()), f.Value.isIn)
	}
	return min(key, value)
}

func matchOf(r decode.Result, takes func(text []byte) bool) match {
	switch {
	case r.Outcome == decode.Decoded && takes(r.JSON):
		return yes
	case r.Outcome == decode.Decoded, r.Outcome == decode.NoID, r.Format == decode.Number: // a number has no other form
		return no
	}
	return maybe
}

func (f *Filter) takesKey(key []byte) bool {
	if f.KeyPart {
		return f.Key.isIn(key)
	}
	return f.Key.is(key)
}

// takesDecodedKey also takes a key that is a string without its quotes.
func (f *Filter) takesDecodedKey(text []byte) bool {
	var plain string
	return f.takesKey(text) || text[0] == '"' && json.Unmarshal(text, &plain) == nil && f.takesKey([]byte(plain))
}

func (f *Filter) takesHeaders(s *stored) bool {
	if f.Header == nil {
		return true
	}
	for name, value := range s.headers() {
		if f.Header.isInHeader(name, value) {
			return true
		}
	}
	return false
}
