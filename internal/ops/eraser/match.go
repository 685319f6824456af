package eraser

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/jsonin"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/ops/scan"
)

// match says what a stored key has to do with the keys to erase. It is empty for an unrelated key.
type match struct {
	key     string // key is the one to erase, as the user gave it.
	isExact bool   // isExact is false for a key that is only similar, which is never erased.
	stored  string // stored is the stored key, decoded if it has a schema id.
	// typeName is the Avro record, Protobuf message or JSON Schema title of a decoded key, or else its format.
	typeName string
	schema   schemalookup.ID
	// renames is the shape of the key to erase, if the stored key is similar only by having its values under other field names.
	renames string
}

// schemaShape is a schema, and the fields of a key to erase.
type schemaShape struct {
	schema schemalookup.ID
	shape  string
}

var errNeedsDecoder = errors.New("it has a schema id, so add --decode")

// matcher compares stored keys with the keys to erase, in a time that does not depend on their number.
type matcher struct {
	decoder *decode.Reader // decoder is nil if keys are compared only by their bytes.
	types   []string       // types, unless empty, are the only ones whose decoded keys are compared.
	byBytes map[string]bool
	byForm  map[string]string // byForm has the keys by form.exact.
	// byShape groups the keys that have the same fields. bySharedFields indexes a group by the values of those fields that a
	// stored key has too, and is filled on demand.
	byShape        map[string][]form
	bySharedFields map[[2]string]map[string]string
	byValues       map[string]form // byValues has the keys by form.unnamed.
	// hasFields notes the schemas that were seen with the fields of a key to erase, and so have not renamed them.
	hasFields map[schemaShape]bool
	hasBinary bool
}

// form is a key as a list of its scalar values. A key that is not JSON is one string.
type form struct {
	text   string
	values []string          // values has the path, the type and the text of each value.
	fields map[string]string // fields has the text of each value, without surrounding spaces, by its path.
	nulls  []string          // nulls has the paths of the null values, which fields lacks.
}

func formOf(text string) form {
	f := form{text: text, fields: map[string]string{}}
	v, err := jsonin.Parse([]byte(text))
	if err != nil {
		v = &jsonin.Value{Kind: jsonin.String, Text: text}
	}
	f.add("", v)
	if len(f.fields) == 0 {
		f.fields[""] = "null"
	}
	return f
}

func (f *form) add(path string, v *jsonin.Value) {
	if len(v.Members) == 0 {
		f.values = append(f.values, path+"="+strconv.Itoa(int(v.Kind))+strconv.Quote(v.Text))
		switch {
		case v.Kind == jsonin.Null:
			f.nulls = append(f.nulls, path)
		case v.Kind == jsonin.Number && path != "": // A whole key such as 1.10 may be text.
			f.fields[path] = plainNumber(v.Text)
		default:
			f.fields[path] = strings.TrimFunc(v.Text, func(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' })
		}
	}
	for _, member := range v.Members {
		f.add(path+strconv.Itoa(int(v.Kind))+strconv.Quote(member.Name), member)
	}
}

// plainNumber writes a JSON number without an exponent and without zeros that end its fraction. It does not round, and leaves
// a number as it is if that would be very long.
func plainNumber(text string) string {
	_, exponent, _ := strings.Cut(strings.ToLower(text), "e")
	if !strings.ContainsAny(text, ".eE") || len(text) > 100 || len(strings.TrimLeft(exponent, "+-0")) > 2 {
		return text
	}
	n, isNumber := new(big.Rat).SetString(text)
	if !isNumber {
		return text
	}
	digits, _ := n.FloatPrec()
	return n.FloatString(digits)
}

// exact is equal for two keys that differ only in the layout of their JSON and the order of their fields.
func (f form) exact() string { return strings.Join(slices.Sorted(slices.Values(f.values)), "\n") }

// loose returns the values at the paths, without their types and surrounding spaces.
func (f form) loose(paths []string) (text string) {
	for _, path := range paths {
		text += strconv.Quote(f.fields[path])
	}
	return text
}

// shape is equal for two keys that have the same fields.
func (f form) shape() string { return strings.Join(slices.Sorted(maps.Keys(f.fields)), "\n") }

// unnamed is equal for two keys that have the same values, under any field names.
func (f form) unnamed() string { return strings.Join(slices.Sorted(maps.Values(f.fields)), "\n") }

func newMatcher(keys []string, decoder *decode.Reader, types ...string) *matcher {
	m := &matcher{decoder: decoder, byBytes: map[string]bool{}, byForm: map[string]string{}, byShape: map[string][]form{},
		bySharedFields: map[[2]string]map[string]string{}, byValues: map[string]form{}, hasFields: map[schemaShape]bool{}, types: types}
	for _, key := range keys {
		f := formOf(key)
		shape := f.shape()
		m.byValues[f.unnamed()] = f
		m.byBytes[key], m.byForm[f.exact()], m.byShape[shape] = true, key, append(m.byShape[shape], f)
		m.hasBinary = m.hasBinary || !isText(key)
	}
	return m
}

func isText(key string) bool {
	return utf8.ValidString(key) && !strings.ContainsFunc(key, func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) })
}

// Label returns a key for a report: text as it is, and other bytes in hex after "0x".
func Label(key string) string {
	if isText(key) {
		return key
	}
	return "0x" + hex.EncodeToString([]byte(key))
}

// match compares a record's key. An error means that the key may be one of those to erase.
func (m *matcher) match(ctx context.Context, r decode.Record) (match, error) {
	if m.byBytes[string(r.Key)] {
		return match{key: string(r.Key), isExact: true, stored: string(r.Key)}, nil
	}
	var got decode.Result
	if m.decoder != nil {
		got = m.decoder.Key(ctx, r)
	}
	if got.Outcome == decode.Decoded {
		return m.matchDecoded(got)
	}
	if number := scan.DecimalOf(r.Key); m.byBytes[number] {
		return match{key: number, stored: string(r.Key)}, nil
	}
	switch id, err := decode.IDOf(r.Key, r.KeyID); {
	case m.decoder == nil:
		if !m.hasBinary && (err != nil || id != schemalookup.ID{}) {
			return match{}, errNeedsDecoder
		}
	case got.Outcome != decode.NoID:
		return match{}, fmt.Errorf("it does not decode: %s", got.Reason())
	case !isText(string(r.Key)):
		return match{}, errors.New("it has no schema id, and is not text")
	}
	return m.similar(formOf(string(r.Key))), nil
}

func (m *matcher) matchDecoded(got decode.Result) (match, error) {
	typeName := cmp.Or(got.Message, string(got.Format))
	isChosen := slices.Contains(m.types, typeName)
	if len(m.types) > 0 && !isChosen && !got.LacksSchema {
		return match{}, nil
	}
	f := formOf(string(got.JSON))
	if shape := f.shape(); m.byShape[shape] != nil {
		m.hasFields[schemaShape{got.ID, shape}] = true
	}
	found := match{stored: f.text}
	found.key, found.isExact = m.byForm[f.exact()]
	if !found.isExact {
		found = m.similar(f)
	}
	if found.key != "" && got.LacksSchema && !isChosen {
		return match{}, fmt.Errorf("its type is unknown without schema %s, so set the registry, or add --key-type %s", got.ID, typeName)
	}
	// Without a type, nothing could tell {"order":7} from a renamed {"customer":7}.
	if found.key == "" && got.Message != "" {
		found = m.renamed(f)
	}
	found.typeName, found.schema = typeName, got.ID
	return found, nil
}

// renamed finds a key to erase with other fields, whose values are those of the stored key, or one of them.
func (m *matcher) renamed(stored form) match {
	for _, values := range append([]string{stored.unnamed()}, slices.Sorted(maps.Values(stored.fields))...) {
		key, has := m.byValues[values]
		if !has {
			continue
		}
		for path := range key.fields {
			if _, isShared := stored.fields[path]; !isShared && !slices.Contains(stored.nulls, path) {
				return match{key: key.text, stored: stored.text, renames: key.shape()}
			}
		}
	}
	return match{}
}

// similar finds a key to erase that agrees with the stored one in all the fields that both have, apart from spaces and types.
func (m *matcher) similar(stored form) match {
	paths := slices.Sorted(maps.Keys(stored.fields))
	for shape, keys := range m.byShape {
		shared := slices.DeleteFunc(slices.Clone(paths), func(path string) bool {
			_, has := keys[0].fields[path]
			return !has
		})
		own := shared
		if shape == "" && len(paths) == 1 { // The user may have given only the value of the key's one field.
			shared, own = []string{""}, paths
		}
		if len(shared) == 0 {
			continue
		}
		id := [2]string{shape, strings.Join(shared, "\n")}
		if m.bySharedFields[id] == nil {
			m.bySharedFields[id] = map[string]string{}
			for _, f := range keys {
				m.bySharedFields[id][f.loose(shared)] = f.text
			}
		}
		if key, has := m.bySharedFields[id][stored.loose(own)]; has {
			return match{key: key, stored: stored.text}
		}
	}
	return match{}
}
