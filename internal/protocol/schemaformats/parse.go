package schemaformats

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

// Find returns the schema with the given id, or nil if there is none.
type Find = func(schema.ID) *schema.Schema

// Draft is a schema that a client has sent, after it was parsed and its sum (content hash) was computed.
type Draft struct {
	schema.Schema
	// StrictErr is the error from strict parsing, or nil. A schema that only passes lax parsing may be looked up
	// and imported, but not registered.
	StrictErr error
	// BareSum is the full sum that the schema would have without metadata.
	BareSum schema.Sum
	// mayBeReprint is false if the draft cannot be the Reprinted spelling of another schema. A Protobuf descriptor is
	// never a reprint, because a descriptor has the same message indexes as its sender's records.
	mayBeReprint bool
	// ShortSum is the schema's hash without the positions of proto2 groups, so several schemas can share it.
	// Imported ids, and ids assigned by earlier builds, use this sum. For a schema without such groups, it equals
	// the full sum.
	ShortSum schema.Sum
	fullSum  schema.Sum
	// form and groups are the parts of the sums that come from the text.
	form, groups []byte
	parsed       schema.Parsed // parsed is nil in the result of Compact.
	sentText     string        // sentText is the text before it was printed, which removes some errors.
}

// Read parses a schema and computes its sum. The schema's references must already have their ids and sums filled
// in.
func Read(s schema.Schema, find Find) (*Draft, error) {
	d := &Draft{Schema: s, sentText: s.Text}
	var err error
	if d.Metadata, err = normalizeMetadata(s.Metadata); err != nil {
		return nil, err
	}
	all, err := sourceOf(&d.Schema, find)
	if err != nil {
		return nil, err
	}
	source, conflict := chooseVersions(&d.Schema, all, find)
	if d.parsed, d.StrictErr = parse(s.Type, source); d.StrictErr != nil {
		source.IsLax, d.StrictErr = true, cmp.Or(conflict, d.StrictErr)
		if d.parsed, err = parse(s.Type, source); err != nil {
			return nil, d.StrictErr
		}
	}
	form, groups := d.parsed.Form(), protofile.GroupIndexes(d.parsed)
	d.ShortSum, d.fullSum = sumOf(&d.Schema, form), sumOf(&d.Schema, slices.Concat(form, groups))
	if len(source.Imports) < len(all.Imports) {
		d.keepImportedSum(all)
	}
	d.Text, d.Sum = d.parsed.Text(), d.fullSum
	// A mirror link or an import must compute the same sum that it stored earlier, which is the short sum.
	if s.ID != 0 && s.Sum != d.fullSum && s.ID != firstID(d.fullSum) {
		d.Sum = d.ShortSum
	}
	d.form, d.groups = form, groups
	d.BareSum = sumOf(&schema.Schema{Type: s.Type, References: s.References}, slices.Concat(form, groups))
	d.mayBeReprint = d.Text == s.Text && (protofile.HasShiftedMessage(d.parsed) || len(groups) > 0)
	// Check the size limit again, because a Protobuf descriptor grows when it is printed as text.
	_, err = sourceOf(&d.Schema, find)
	return d, err
}

func firstID(sum schema.Sum) (id schema.ID) {
	for id = range sum.IDs() {
		break
	}
	return id
}

// Serialize returns a Protobuf schema as a base64-encoded FileDescriptorProto.
func Serialize(s *schema.Schema, find Find) (string, error) {
	source, err := SourceOf(s, find)
	if err != nil {
		return "", err
	}
	source.IsLax = true
	return protofile.Serialize(source)
}

// Resolve returns the text of an Avro schema with the definitions of its imported types.
func Resolve(s *schema.Schema, find Find) (string, error) {
	source, err := SourceOf(s, find)
	if err != nil {
		return "", err
	}
	source.IsLax = true
	return avsc.InlinedText(source)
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

// sumOf hashes a schema's type, canonical form, metadata and references. The version numbers of references are left
// out: after data loss, a subject may number its versions differently, and the schema must still get the same id.
func sumOf(s *schema.Schema, form []byte) schema.Sum {
	parts := [][]byte{[]byte(s.Type), form, s.Metadata}
	byName := func(a, b schema.Reference) int { return cmp.Compare(a.Name, b.Name) }
	for _, r := range slices.SortedStableFunc(slices.Values(s.References), byName) {
		// References to built-in Protobuf files are skipped, because only some clients list them.
		if s.Type != schema.Protobuf || !protofile.IsBuiltIn(r.Name) {
			parts = append(parts, []byte(r.Name), []byte(r.Subject), r.Sum[:])
		}
	}
	var all []byte
	for _, part := range parts {
		all = append(binary.AppendUvarint(all, uint64(len(part))), part...)
	}
	return sha256.Sum256(all)
}

// normalizeMetadata sorts the keys of a schema's metadata, and drops the empty entries that some clients send. It
// returns nil if no entry remains.
func normalizeMetadata(raw json.RawMessage) (json.RawMessage, error) {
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

// IsEmpty reports whether a decoded JSON value is null, an empty list, or an object whose values are all empty in
// this sense.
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
