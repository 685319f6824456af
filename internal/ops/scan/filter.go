package scan

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/jsonin"
)

// Filter selects records. A record must satisfy all conditions, and the zero value matches every record. Key and
// Value are matched against both the raw bytes and the decoded JSON.
type Filter struct {
	Key     Text
	KeyPart bool         // KeyPart matches keys that contain Key. Otherwise the key must equal Key.
	Value   Text         // Value must be contained in the record's value.
	Field   *FieldFilter // Field, if not nil, must match the value's JSON.
	// Header must be contained in the name or value of some header. The form NAME:TEXT also matches a header named
	// NAME whose value contains TEXT, or is the int or long that TEXT gives in decimal. TEXT may be hex after "0x".
	Header Text
	// Committed excludes the records that a read_committed consumer would not receive.
	Committed bool
	// Since, if not zero, excludes records with an earlier timestamp. Start.Time alone does not, because such records can
	// follow the first one that reaches that time.
	Since time.Time
	// Before, if not zero, excludes records with this timestamp or a later one. It does not shorten the scan, because
	// timestamps need not rise with the offsets.
	Before time.Time
}

// Text holds the alternative byte strings that a search term may mean. It is nil for an empty term.
type Text [][]byte

// ParseText returns the possible meanings of a search term. "0x6869" matches both those six characters and the two
// bytes they encode in hex. A JSON fragment also matches with its white space removed.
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

// ParseValue is like ParseText, for record values, which are often JSON. It also matches JSON escapes: Müller
// matches M\u00fcller, as Python writes it, and M\u00FCller, as .NET writes it.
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

// compact removes the white space outside of strings from a JSON fragment, such as `"name": "Ada"` copied from a
// record's page. The fragment may start inside a string, which is inferred from the first `":`. Text without `":`
// is returned unchanged.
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

// escaped replaces non-ASCII characters with \u escapes in the given format. ASCII is left unchanged, because a
// typed quote is more likely JSON syntax than part of a string.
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
	if !named || !parted {
		return false
	}
	term := strings.TrimPrefix(string(rest), " ")
	return term == "" || ParseText(term).isIn(value) || term == DecimalOf(value)
}

// DecimalOf returns 4 or 8 bytes as the number that Kafka's deserializers read, and "" for other lengths.
func DecimalOf(b []byte) string {
	switch len(b) {
	case 4:
		return strconv.Itoa(int(int32(binary.BigEndian.Uint32(b))))
	case 8:
		return strconv.FormatInt(int64(binary.BigEndian.Uint64(b)), 10)
	}
	return ""
}

// IsSet reports whether the filter has a condition that can exclude most records. Since does not count, because a scan
// skips to that time with Start.Time.
func (f *Filter) IsSet() bool {
	return f.Key != nil || f.Value != nil || f.Field != nil || f.Header != nil || f.Committed || !f.Before.IsZero()
}

func (f *Filter) matchesBatch(b *batch) bool {
	return !f.Committed || !b.pastLSO && (b.outcome == NoTransaction || b.outcome == Committed)
}

// match says whether a record satisfies a filter condition. The result for several conditions is their minimum.
type match uint8

const (
	no    match = iota
	maybe       // maybe means that the raw bytes do not match, and could not be decoded with their schema or as JSON.
	yes
)

// Lazy decodes a record's key or value. A filter calls it only if the raw bytes do not decide the match.
type Lazy = func() decode.Result

// Test applies the conditions on key, value and headers to a record that the caller has read. `isUndecided` is true if
// the answer depends on a key or value that could not be decoded.
func (f *Filter) Test(r *kgo.Record, key, value Lazy) (matches, isUndecided bool) {
	inHeader := func(h kgo.RecordHeader) bool { return f.Header.isInHeader([]byte(h.Key), h.Value) }
	if f.Header != nil && !slices.ContainsFunc(r.Headers, inHeader) {
		return false, false
	}
	m := f.evaluateParts(r.Key, r.Value, key, value)
	return m == yes, m == maybe
}

// evaluate applies the filter to a record. It decodes a key or value only if the raw bytes do not decide the match.
func (f *Filter) evaluate(d *decodePass, s *rawRecord) match {
	if !f.matchesTime(int64(s.Timestamp)) || !f.matchesHeaders(s) {
		return no
	}
	return f.evaluateParts(s.Key, s.Value, func() decode.Result { return d.key(s.toDecode()) },
		func() decode.Result { return d.value(s.toDecode()) })
}

func (f *Filter) evaluateParts(rawKey, rawValue []byte, decodeKey, decodeValue Lazy) match {
	key := yes
	if f.Key != nil && !f.matchesKey(rawKey) {
		key = matchOf(decodeKey(), f.matchesDecodedKey)
	}
	if key == no {
		return no
	}
	return min(key, f.evaluateValue(rawValue, decodeValue))
}

func (f *Filter) evaluateValue(raw []byte, decodeValue Lazy) match {
	hasText := f.Value == nil || f.Value.isIn(raw)
	if hasText && f.Field == nil {
		return yes
	}
	decoded := decodeValue()
	if decoded.Outcome == decode.NoID && hasText { // A value without a schema id may be JSON as it is.
		return f.Field.matchRaw(raw)
	}
	return matchOf(decoded, func(text []byte) bool {
		return (hasText || f.Value.isIn(text)) && (f.Field == nil || f.Field.matches(text))
	})
}

func matchOf(r decode.Result, takes func(text []byte) bool) match {
	switch {
	case r.Outcome == decode.Decoded && takes(r.JSON):
		return yes
	// Data that is not a valid number has no other decoded form.
	case r.Outcome == decode.Decoded, r.Outcome == decode.NoID, r.Format == decode.Number:
		return no
	}
	return maybe
}

func (f *Filter) matchesTime(ms int64) bool {
	return (f.Since.IsZero() || ms >= f.Since.UnixMilli()) && (f.Before.IsZero() || ms < f.Before.UnixMilli())
}

func (f *Filter) matchesKey(key []byte) bool {
	if f.KeyPart {
		return f.Key.isIn(key)
	}
	return f.Key.is(key)
}

// matchesDecodedKey matches the filter against a key's decoded JSON. A key that is a JSON string also matches
// without its quotes, and an object matches with its fields in any order.
func (f *Filter) matchesDecodedKey(text []byte) bool {
	if !f.KeyPart && text[0] == '{' && bytes.HasPrefix(bytes.TrimSpace(f.Key[0]), []byte("{")) {
		typed, typedErr := jsonin.Parse(f.Key[0])
		stored, storedErr := jsonin.Parse(text)
		if typedErr == nil && storedErr == nil && isSameJSON(typed, stored) {
			return true
		}
	}
	var plain string
	return f.matchesKey(text) || text[0] == '"' && json.Unmarshal(text, &plain) == nil && f.matchesKey([]byte(plain))
}

// isSameJSON reports whether two values differ only in their layout and the order of their fields. It sorts their members.
func isSameJSON(a, b *jsonin.Value) bool {
	byName := func(x, y *jsonin.Value) int { return strings.Compare(x.Name, y.Name) }
	slices.SortStableFunc(a.Members, byName)
	slices.SortStableFunc(b.Members, byName)
	return a.Kind == b.Kind && a.Name == b.Name && a.Text == b.Text && slices.EqualFunc(a.Members, b.Members, isSameJSON)
}

func (f *Filter) matchesHeaders(s *rawRecord) bool {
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
