package schemaformats

import (
	"slices"

	"holdfast/internal/protocol/schema"
)

// importCollector gathers the schemas that a schema references, directly or indirectly, and enforces the limits on
// their number and total size.
type importCollector struct {
	find    Find
	imports []schema.Import
	seen    map[schema.Reference]bool
	bytes   int
}

func sourceOf(s *schema.Schema, find Find) (schema.Source, error) {
	in := importCollector{find: find, seen: map[schema.Reference]bool{}}
	err := in.follow(s)
	return schema.Source{Text: s.Text, Imports: in.imports}, err
}

func (in *importCollector) follow(s *schema.Schema) error {
	if in.bytes += s.Size(); in.bytes > schema.BytesMax {
		return schema.Errorf(schema.TooLarge, "Schema is too large: with its references it may have %d bytes", schema.BytesMax)
	}
	for _, r := range s.References {
		if in.seen[r] {
			continue
		}
		in.seen[r] = true
		target := in.find(r.ID)
		switch {
		case max(len(in.seen), len(s.References)) > schema.ReferencesMax:
			return schema.Errorf(schema.TooLarge, "Schema is too large: it may have %d references, direct or not", schema.ReferencesMax)
		case target == nil || target.Sum != r.Sum:
			return schema.Errorf(schema.InvalidSchema, "Invalid schema: it refers to version %d of subject %q, whose schema is missing",
				r.Version, r.Subject)
		case target.Type != s.Type:
			return schema.Errorf(schema.InvalidSchema, "Invalid schema: it is %.40s, but refers to version %d of subject %q, which is %s",
				s.Type, r.Version, r.Subject, target.Type)
		}
		if err := in.follow(target); err != nil {
			return err
		}
		in.add(r, target)
	}
	return nil
}

// add appends `target` to the imports, unless the same text was already imported under the same name through
// another subject or version.
func (in *importCollector) add(r schema.Reference, target *schema.Schema) {
	x := schema.Import{Name: r.Name, Text: target.Text}
	if !slices.Contains(in.imports, x) {
		in.imports = append(in.imports, x)
	}
}
