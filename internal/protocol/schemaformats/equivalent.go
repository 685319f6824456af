package schemaformats

import (
	"encoding/json"
	"slices"

	"holdfast/internal/protocol/avsc"
	"holdfast/internal/protocol/protofile"
	"holdfast/internal/protocol/schema"
)

// Spelling is a way in which clients send a registered schema when they look the schema up.
type Spelling uint8

// These are the spellings that a lookup recognizes.
const (
	AsRegistered Spelling = iota
	// Inlined is an Avro schema that defines its imported types itself and has no references, as in a generated class.
	Inlined
	// Reprinted is a Protobuf schema with its maps and groups moved in front of the nested messages. Confluent's Go
	// client reorders schemas in this way.
	Reprinted
)

// BareSum returns the Draft.BareSum of a client that sends the stored schema s in the given spelling.
func BareSum(s schema.Schema, how Spelling, find Find) (schema.Sum, error) {
	if how == AsRegistered {
		d, err := Read(s, find)
		if err != nil {
			return schema.Sum{}, err
		}
		return d.BareSum, nil
	}
	source, err := SourceOf(&s, find)
	if err != nil {
		return schema.Sum{}, err
	}
	source.IsLax, s.Metadata = true, nil
	formOf := protofile.ReprintForm
	if how == Inlined {
		formOf, s.References = avsc.InlinedForm, nil
	}
	form, err := formOf(source)
	return sumOf(&s, form), err
}

// Spellings returns the spellings of the stored schema s that the draft may be, if metadata is ignored. It parses
// nothing, so that a lookup has to call BareSum only for a few versions of a subject.
func (d *Draft) Spellings(s *schema.Schema) (list []Spelling) {
	if s.Type != d.Type {
		return nil
	}
	if !slices.Equal(s.Metadata, d.Metadata) && d.hasSumWith(s.Metadata, s.Sum) {
		list = append(list, AsRegistered)
	}
	if d.Type == schema.Avro && len(d.References) == 0 && len(s.References) > 0 {
		list = append(list, Inlined)
	}
	if d.mayBeReprint {
		list = append(list, Reprinted)
	}
	return list
}

// hasSumWith reports whether `sum` would be the draft's full or short sum if the draft had the given metadata.
func (d *Draft) hasSumWith(metadata json.RawMessage, sum schema.Sum) bool {
	s := d.Schema
	s.Metadata = metadata
	return sumOf(&s, d.form) == sum || len(d.groups) > 0 && sumOf(&s, slices.Concat(d.form, d.groups)) == sum
}

// Compact returns a copy of the draft without its syntax tree, which takes many times the memory of the text, and the
// copy's size in bytes. The copy parses its text again in Compare and Warnings.
func (d *Draft) Compact() (_ Draft, bytes int) {
	small := *d
	small.parsed = nil
	return small, d.Size() + len(d.sentText) + len(d.form) + len(d.groups)
}

// restoreTree parses the text of a compact draft again.
func (d *Draft) restoreTree(find Find) error {
	if d.parsed != nil {
		return nil
	}
	sent := d.Schema
	sent.Text = d.sentText
	again, err := Read(sent, find)
	if err == nil {
		d.parsed = again.parsed
	}
	return err
}

// HasImports reports whether `find` has every schema that s references, directly or indirectly.
func HasImports(s *schema.Schema, find Find) bool {
	seen := map[schema.ID]bool{}
	var has func(*schema.Schema) bool
	has = func(s *schema.Schema) bool {
		return !slices.ContainsFunc(s.References, func(r schema.Reference) bool {
			target, isSeen := find(r.ID), seen[r.ID]
			seen[r.ID] = true
			return target == nil || target.Sum != r.Sum || !isSeen && !has(target)
		})
	}
	return has(s)
}
