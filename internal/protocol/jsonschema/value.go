package jsonschema

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"holdfast/internal/protocol/jsonsyntax"
	"holdfast/internal/protocol/schema"
)

const (
	valuesMax = 200_000
	digitsMax = 400 // digitsMax limits both the significant digits and the exponent of a number. Every float64 fits.
)

// kinds is a bit set of JSON types. Each JSON value has exactly one of these types.
type kinds uint8

const (
	nullKind kinds = 1 << iota
	booleanKind
	integerKind
	fractionKind
	stringKind
	arrayKind
	objectKind

	numberKinds = integerKind | fractionKind
	allKinds    = objectKind<<1 - 1
)

// place is the path to a value in a JSON document. It is printed as a JSON pointer.
type place struct {
	parent *place
	name   string
}

var (
	pointerEscaper   = strings.NewReplacer("~", "~0", "/", "~1")
	pointerUnescaper = strings.NewReplacer("~0", "~", "~1", "/")
)

func (p *place) String() string {
	if p.parent == nil {
		return clip(p.name) + "#"
	}
	return p.parent.String() + "/" + pointerEscaper.Replace(clip(p.name))
}

type value struct {
	*place
	kind    kinds
	text    string   // text is the content of a string, or the canonical form of any other scalar.
	members []*value // members are an array's items, or an object's members sorted by name.
}

func (v *value) get(name string) *value {
	if v.kind != objectKind {
		return nil
	}
	at, ok := slices.BinarySearchFunc(v.members, name, func(m *value, name string) int { return strings.Compare(m.name, name) })
	if !ok {
		return nil
	}
	return v.members[at]
}

func (v *value) is(k kinds) bool { return v != nil && v.kind&k != 0 }
func (v *value) isTrue() bool    { return v.is(booleanKind) && v.text == "true" }
func (v *value) isSchema() bool  { return v.is(objectKind | booleanKind) }
func (v *value) isString() bool  { return v.is(stringKind) }
func (v *value) isNames() bool   { return v.holds(arrayKind, (*value).isString) }

func (v *value) holds(container kinds, test func(*value) bool) bool {
	return v.is(container) && !slices.ContainsFunc(v.members, func(m *value) bool { return !test(m) })
}

func (v *value) number() *big.Rat {
	n, _ := new(big.Rat).SetString(v.text) // This cannot fail, because the decoder has normalized the text.
	return n
}

func (v *value) form() string { return string(v.appendForm(nil)) }

// appendForm appends the value's canonical JSON. Schema ids are derived from this output, so it must never change,
// and no library encoder is used.
func (v *value) appendForm(to []byte) []byte {
	brackets := "[]"
	switch v.kind {
	case stringKind:
		return appendString(to, v.text)
	case objectKind:
		brackets = "{}"
	case arrayKind:
	default:
		return append(to, v.text...)
	}
	to = append(to, brackets[0])
	for at, m := range v.members {
		if at > 0 {
			to = append(to, ',')
		}
		if v.kind == objectKind {
			to = append(appendString(to, m.name), ':')
		}
		to = m.appendForm(to)
	}
	return append(to, brackets[1])
}

func appendString(to []byte, s string) []byte {
	to = append(to, '"')
	for at := 0; at < len(s); at++ {
		switch c := s[at]; {
		case c == '"' || c == '\\':
			to = append(to, '\\', c)
		case c < ' ':
			to = fmt.Appendf(to, `\u%04x`, c)
		case c == 0xed && s[at+1] >= 0xa0: // These three bytes encode an unpaired surrogate.
			to = fmt.Appendf(to, `\ud%03x`, int(s[at+1]&0x3f)<<6|int(s[at+2]&0x3f))
			at += 2
		default:
			to = append(to, c)
		}
	}
	return append(to, '"')
}

// decoder builds values from JSON text whose syntax encoding/json has already checked. The decoder of encoding/json
// is not used, because it hides duplicate keys and replaces unpaired surrogates, so two different schemas could get
// the same id.
type decoder struct {
	isLax  bool
	values int // values counts the JSON values decoded so far, across all documents.
	text   string
	at     int
}

func (d *decoder) decode(name, text string) (*value, error) {
	if !utf8.ValidString(text) {
		return nil, errors.New("the schema is not UTF-8")
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, []byte(text)); err != nil {
		return nil, fmt.Errorf("the schema cannot be read as JSON: %w", jsonsyntax.Locate([]byte(text), err))
	}
	d.text, d.at = compact.String(), 0
	return d.readValue(&place{name: name}, 0)
}

func (d *decoder) readValue(p *place, depth int) (*value, error) {
	d.values++
	if d.values > valuesMax {
		return nil, fmt.Errorf("the schema and its references have more than %d JSON values", valuesMax)
	}
	v := &value{place: p}
	switch d.text[d.at] {
	case '{':
		v.kind = objectKind
		return v, d.readMembers(v, depth+1)
	case '[':
		v.kind = arrayKind
		return v, d.readMembers(v, depth+1)
	case '"':
		v.kind, v.text = stringKind, d.readString()
		return v, nil
	}
	v.text = d.text[d.at:]
	if end := strings.IndexAny(v.text, ",]}"); end >= 0 {
		v.text = v.text[:end]
	}
	d.at += len(v.text)
	switch v.text {
	case "null":
		v.kind = nullKind
	case "true", "false":
		v.kind = booleanKind
	default:
		return v, v.normalizeNumber()
	}
	return v, nil
}

func (d *decoder) readMembers(v *value, depth int) error {
	if depth > schema.DepthMax {
		return fmt.Errorf("the schema is nested more than %d levels deep; move inner parts to $defs", schema.DepthMax)
	}
	for d.at++; d.text[d.at] != '}' && d.text[d.at] != ']'; {
		if d.text[d.at] == ',' {
			d.at++
		}
		p := &place{parent: v.place}
		if v.kind == objectKind {
			p.name = d.readString()
			d.at++
		} else {
			p.name = strconv.Itoa(len(v.members))
		}
		m, err := d.readValue(p, depth)
		if err != nil {
			return err
		}
		v.members = append(v.members, m)
	}
	d.at++
	if v.kind == arrayKind {
		return nil
	}
	// Reverse first, so that the last of several duplicate keys is kept, as in the clients' JSON parsers.
	slices.Reverse(v.members)
	slices.SortStableFunc(v.members, func(a, b *value) int { return strings.Compare(a.name, b.name) })
	for at := 1; at < len(v.members) && !d.isLax; at++ {
		if m := v.members[at]; m.name == v.members[at-1].name {
			return fmt.Errorf("the key %s stands twice; remove one", quote(m.place.String()))
		}
	}
	v.members = slices.CompactFunc(v.members, func(a, b *value) bool { return a.name == b.name })
	return nil
}

func (d *decoder) readString() string {
	var s []byte
	for d.at++; d.text[d.at] != '"'; {
		switch {
		case d.text[d.at] != '\\':
			s = append(s, d.text[d.at])
			d.at++
		case d.text[d.at+1] != 'u':
			s = append(s, "\"\\/\b\f\n\r\t"[strings.IndexByte(`"\/bfnrt`, d.text[d.at+1])])
			d.at += 2
		default:
			r := d.peekEscape()
			d.at += len(`\u0000`)
			if pair := utf16.DecodeRune(r, d.peekEscape()); pair != utf8.RuneError {
				r = pair
				d.at += len(`\u0000`)
			}
			if utf16.IsSurrogate(r) {
				s = append(s, 0xed, 0x80|byte(r>>6)&0x3f, 0x80|byte(r)&0x3f)
			} else {
				s = utf8.AppendRune(s, r)
			}
		}
	}
	d.at++
	return string(s)
}

func (d *decoder) peekEscape() rune {
	if !strings.HasPrefix(d.text[d.at:], `\u`) {
		return 0
	}
	// This cannot fail, because the JSON syntax was already checked.
	unit, _ := strconv.ParseUint(d.text[d.at+2:d.at+6], 16, 16)
	return rune(unit)
}

// normalizeNumber rewrites a number as digits without leading or trailing zeros, followed by an exponent unless the
// exponent is 0. It also sets the value's kind to integer or fraction.
func (v *value) normalizeNumber() error {
	unsigned := strings.TrimPrefix(v.text, "-")
	sign := v.text[:len(v.text)-len(unsigned)]
	mantissa, power, hasPower := strings.Cut(strings.ToLower(unsigned), "e")
	if !hasPower {
		power = "0"
	}
	whole, fraction, _ := strings.Cut(mantissa, ".")
	padded := strings.TrimLeft(whole+fraction, "0")
	digits := strings.TrimRight(padded, "0")
	v.kind = integerKind
	if digits == "" {
		v.text = "0"
		return nil
	}
	exponent, err := strconv.ParseInt(power, 10, 32)
	exponent += int64(len(padded) - len(digits) - len(fraction))
	if err != nil || len(digits) > digitsMax || max(exponent, -exponent) > digitsMax {
		return fmt.Errorf("the number at %s has more than %d digits or an exponent beyond that", quote(v.place.String()), digitsMax)
	}
	v.text = sign + digits
	if exponent != 0 {
		v.text += "e" + strconv.FormatInt(exponent, 10)
	}
	if exponent < 0 {
		v.kind = fractionKind
	}
	return nil
}
