package scan

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Comparison says how a FieldFilter compares a field with its text.
type Comparison string

// These are the comparisons. A record without the field satisfies none of them.
const (
	Is       Comparison = "is"
	IsNot    Comparison = "is-not" // IsNot requires that the field exists, and that none of its values is the text.
	Contains Comparison = "contains"
	Above    Comparison = "above"
	Below    Comparison = "below"
	AtLeast  Comparison = "at-least"
	AtMost   Comparison = "at-most"
	Exists   Comparison = "exists"
)

// FieldFilter selects records by one field of their value, which is JSON or is decoded to JSON with a schema.
type FieldFilter struct {
	path       string
	comparison Comparison
	text       string
	number     *big.Float // number is the text as a number, or nil.
	time       *time.Time // time is the text as a time, or nil.
	isString   bool       // isString is true if the text was typed in quotes, and so stands for a string only.
}

// NewFieldFilter returns a filter for the field at `path`, whose names are separated by dots, as in "customer.city". An
// array stands for each of its elements, unless the path has an index there, as in "items.0.price". The spellings
// "$.items[0].price" and ".items[].price", from JSONPath and jq, work too. The four orders need a number, an ISO 8601
// date or a text in quotes, because "1,000" would silently be compared as text. Two times are compared as times.
func NewFieldFilter(path string, c Comparison, text string) (*FieldFilter, error) {
	if !slices.Contains([]Comparison{Is, IsNot, Contains, Above, Below, AtLeast, AtMost, Exists}, c) {
		return nil, fmt.Errorf("%.40q is not a way to compare a field", c)
	}
	f := &FieldFilter{path: brackets.Replace(path), comparison: c, text: text}
	f.path = strings.TrimPrefix(strings.TrimPrefix(f.path, "$."), ".")
	if f.path == "" {
		return nil, errors.New("name the field to compare, such as customer.city")
	}
	isOrder := c == Above || c == Below || c == AtLeast || c == AtMost
	if isOrder {
		text = strings.TrimSpace(text)
	}
	if f.isString = strings.HasPrefix(text, `"`) && json.Unmarshal([]byte(text), &f.text) == nil; !f.isString {
		f.text, f.number = text, numberOf(strings.TrimSpace(text))
	}
	// Without a time of day, only the order is that of times: "2026-01" may be a name, and is not equal to "2026-01-01".
	at, isTime := timeOf(text)
	if isTime && (isOrder || c != Contains && strings.Contains(text, ":")) {
		f.time = &at
	}
	if isOrder && !f.isString && f.number == nil && f.time == nil {
		if datePattern.MatchString(text) {
			return nil, fmt.Errorf("%.40q is not a time; write it like 2026-01-31 12:00 (UTC) or 2026-01-31T12:00:00+01:00", text)
		}
		return nil, fmt.Errorf("%.40q is not a number; write it like 1000 or 99.5, a date like 2026-01-31, and a text in double quotes",
			text)
	}
	return f, nil
}

var brackets = strings.NewReplacer("[*]", "", "[]", "", "[", ".", "]", "")

// datePattern tells a date from a year, which is also a number.
var datePattern = regexp.MustCompile(`^\d{4}-\d\d`)

// numberOf parses a decimal number without rounding longs or decimals. It returns nil for any other text.
func numberOf(text string) *big.Float {
	const digitsMax, bits = 100, 512
	if len(text) > digitsMax {
		return nil
	}
	n, _, err := big.ParseFloat(text, 10, bits, big.ToNearestEven)
	if err != nil || n.IsInf() {
		return nil
	}
	return n
}

// matches reports whether a JSON document satisfies the filter. Data that is not JSON has no fields.
func (f *FieldFilter) matches(document []byte) bool {
	return json.Valid(document) && f.matchesValid(document)
}

// matchRaw is like matches, for a value without a schema id. A value that begins like JSON and does not parse may have
// the field.
func (f *FieldFilter) matchRaw(value []byte) match {
	if !json.Valid(value) {
		if start := bytes.TrimLeft(value, "\ufeff \t\r\n"); len(start) > 0 && opens(start) {
			return maybe
		}
		return no
	}
	if f.matchesValid(value) {
		return yes
	}
	return no
}

// matchesValid needs a document that has passed json.Valid, which also limits the depth of the recursion.
func (f *FieldFilter) matchesValid(document []byte) bool {
	w := fieldWalk{filter: f, in: document}
	w.value(w.token(), f.path)
	switch f.comparison {
	case Exists:
		return w.exists
	case IsNot:
		return w.exists && !w.satisfied
	}
	return w.satisfied
}

// takes compares one string, number, boolean or null with the filter's text. For IsNot, it tests equality.
func (f *FieldFilter) takes(token json.Token) bool {
	text, isString := token.(string)
	if token == nil {
		text = "null"
	} else if !isString {
		text = fmt.Sprint(token)
	}
	if f.isString && !isString {
		return false
	}
	if f.time != nil && datePattern.MatchString(text) {
		at, isTime := timeOf(text)
		return isTime && f.accepts(at.Compare(*f.time))
	}
	switch f.comparison {
	case Contains:
		_, isNumber := token.(json.Number)
		return (isString || isNumber) && strings.Contains(text, f.text)
	case Above, Below, AtLeast, AtMost:
		if f.isString {
			return f.accepts(strings.Compare(text, f.text))
		}
		n := numberOf(text) // Decimals and Protobuf's longs are decoded to strings.
		return n != nil && f.number != nil && f.accepts(n.Cmp(f.number))
	}
	if text == f.text || isString || f.number == nil {
		return text == f.text
	}
	n := numberOf(text)
	return n != nil && n.Cmp(f.number) == 0
}

// accepts takes the result of comparing a value with the filter's text, which is -1, 0 or 1.
func (f *FieldFilter) accepts(order int) bool {
	switch f.comparison {
	case Above:
		return order > 0
	case Below:
		return order < 0
	case AtLeast:
		return order >= 0
	case AtMost:
		return order <= 0
	}
	return order == 0
}

// timePattern matches ISO 8601 and RFC 3339, from a year down to a fraction of a second, with a space or a T before the time
// of day. A zone's name may follow an offset, as in the texts of Java's ZonedDateTime and Go's Time.
var timePattern = regexp.MustCompile(`(?i)^(\d{4})(?:-(\d\d)(?:-(\d\d)` +
	`(?:[T ](\d\d)(?::(\d\d)(?::(\d\d(?:[.,]\d+)?))?)?)?` +
	`(?: ?(?:Z|UTC|GMT|([+-]\d\d)(?::?(\d\d))?(?: [A-Z]+)?)(?:\[[^\]]+\])?)?)?)?$`)

// timeOf parses a time or a date, which stands for its first instant. A time without a zone is in UTC.
func timeOf(text string) (_ time.Time, isTime bool) {
	m := timePattern.FindStringSubmatch(strings.TrimSpace(text))
	if m == nil {
		return time.Time{}, false
	}
	date := m[1] + "-" + cmp.Or(m[2], "01") + "-" + cmp.Or(m[3], "01")
	clock := cmp.Or(m[4], "00") + ":" + cmp.Or(m[5], "00") + ":" + cmp.Or(m[6], "00")
	zone := cmp.Or(m[7], "+00") + ":" + cmp.Or(m[8], "00")
	at, err := time.Parse(time.RFC3339, date+"T"+clock+zone)
	return at, err == nil
}
