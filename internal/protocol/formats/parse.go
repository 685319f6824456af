package formats

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"maps"
	"slices"

	"holdfast/internal/protocol/avsc"
	"holdfast/internal/protocol/jsonschema"
	"holdfast/internal/protocol/protofile"
	"holdfast/internal/protocol/schema"
)

// Find returns the schema of an id, or nil.
type Find = func(schema.ID) *schema.Schema

// Draft is a schema that a client has sent, parsed and with its sum.
type Draft struct {
	schema.Schema
	// Flaw is why it may be looked up and imported, but not registered; nil: there is none.
	Flaw error
	// MayBeReprint says that IsReprintOf is worth asking. A descriptor is never one: it has the indexes of its sender's records.
	MayBeReprint bool
	// ShortSum leaves out where Protobuf's groups stand, so several schemas can share it. Imported ids have it, and those that
	// earlier builds have made. Without such groups it equals the full sum.
	ShortSum schema.Sum
	fullSum  schema.Sum
	parsed   schema.Parsed
}

// Read parses a schema whose references have their ids and sums.
func Read(s schema.Schema, find Find) (*Draft, error) {
	d := &Draft{Schema: s}
	var err error
	if d.Metadata, err = plainMetadata(s.Metadata); err != nil {
		return nil, err
	}
	source, err := sourceOf(&d.Schema, find)
	if err != nil {
		return nil, err
	}
	if d.parsed, d.Flaw = parse(s.Type, source); d.Flaw != nil {
		source.IsLax = true
		if d.parsed, err = parse(s.Type, source); err != nil {
			return nil, d.Flaw
		}
	}
	form, groups := d.parsed.Form(), protofile.GroupIndexes(d.parsed)
	d.ShortSum, d.fullSum = sumOf(&d.Schema, form), sumOf(&d.Schema, slices.Concat(form, groups))
	d.Text, d.Sum = d.parsed.Text(), d.fullSum
	if s.ID != 0 && s.Sum != d.fullSum && s.ID != firstID(d.fullSum) { // a link or an import must arrive at the sum that it has stored
		d.Sum = d.ShortSum
	}
	d.MayBeReprint = d.Text == s.Text && (protofile.HasShiftedMessage(d.parsed) || len(groups) > 0)
	_, err = sourceOf(&d.Schema, find) // a descriptor is longer as text
	return d, err
}

func firstID(sum schema.Sum) (id schema.ID) {
	for id = range sum.IDs() {
		break
	}
	return id
}

// AdoptSum gives the draft the sum of a stored schema, if that is the same schema.
func (d *Draft) AdoptSum(id schema.ID, find Find) {
	if s := find(id); s != nil {
		if stored, err := Read(*s, find); err == nil && stored.fullSum == d.fullSum {
			d.Sum = s.Sum
		}
	}
}

// IsReprintOf reports whether the draft is a Protobuf schema with its maps and groups moved in front of the nested messages.
func (d *Draft) IsReprintOf(s *schema.Schema, find Find) (bool, error) {
	if !d.MayBeReprint || s.Type != schema.Protobuf {
		return false, nil
	}
	source, err := sourceOf(s, find)
	if err != nil {
		return false, err
	}
	source.IsLax = true
	form, err := protofile.ReprintForm(source)
	return err == nil && sumOf(s, form) == d.fullSum, err
}

// Serialize returns a Protobuf schema as a descriptor in base64.
func Serialize(s *schema.Schema, find Find) (string, error) {
	source, err := sourceOf(s, find)
	if err != nil {
		return "", err
	}
	source.IsLax = true
	return protofile.Serialize(source)
}

func parse(t schema.Type, source schema.Source) (parsed schema.Parsed, err error) {
	switch t {
	case schema.Avro:
		parsed, err = avsc.Parse(source)
	case schema.Protobuf:
		parsed, err = protofile.Parse(source)
	case schema.JSON:
		parsed, err = jsonschema.Parse(source)
	default:
		return nil, schema.Errorf(schema.InvalidSchema, "Invalid schema type %.40q: expected AVRO, PROTOBUF or JSON", t)
	}
	if err != nil {
		return nil, schema.Errorf(schema.InvalidSchema, "Invalid %s schema: %.2000s", t, err)
	}
	return parsed, nil
}

// sumOf leaves the numbers of versions out: after a loss a subject may count differently, and the schema must get its id back.
func sumOf(s *schema.Schema, form []byte) schema.Sum {
	parts := [][]byte{[]byte(s.Type), form, s.Metadata}
	byName := func(a, b schema.Reference) int { return cmp.Compare(a.Name, b.Name) }
	for _, r := range slices.SortedStableFunc(slices.Values(s.References), byName) {
		if s.Type != schema.Protobuf || !protofile.IsBuiltIn(r.Name) { // only some clients name those
			parts = append(parts, []byte(r.Name), []byte(r.Subject), r.Sum[:])
		}
	}
	var all []byte
	for _, part := range parts {
		all = append(binary.AppendUvarint(all, uint64(len(part))), part...)
	}
	return sha256.Sum256(all)
}

// plainMetadata sorts the keys, and drops the empty parts that some clients send. It is nil where nothing is left.
func plainMetadata(raw json.RawMessage) (json.RawMessage, error) {
	if len(raw) == 0 {
		return nil, nil
	}
	var parts map[string]any
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	if err := d.Decode(&parts); err != nil {
		return nil, schema.Errorf(schema.InvalidSchema, "Invalid schema: its metadata is not a JSON object")
	}
	maps.DeleteFunc(parts, func(_ string, v any) bool { return IsEmpty(v) })
	if len(parts) == 0 {
		return nil, nil
	}
	return json.Marshal(parts)
}

// IsEmpty reports whether decoded JSON is null, an empty list, or an object that has nothing else.
func IsEmpty(v any) bool {
	switch v := v.(type) {
	case []any:
		return len(v) == 0
	case map[string]any:
		for _, part := range v {
			if !IsEmpty(part) {
				return false
			}
		}
		return true
	}
	return v == nil
}
